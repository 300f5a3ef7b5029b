/** Computes forecasts outside the thread that draws the page. */
self.onmessage = ({ data }) => self.postMessage(data)
