/** A style sheet that a component imports. The build puts all of them into the one `<style>` of the page. */
declare module '*.css' {}
