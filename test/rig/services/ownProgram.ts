/** A program in /opt with a unit and an account of its own. Only its text names its settings, and only those name its data. */
import { aptInstall, password, type Service } from '../service.ts'

const program = `import json, os, flask
settings = json.load(open('/etc/notes/notes.json'))
app = flask.Flask(__name__)
@app.route('/', methods=['GET', 'POST'])
def notes():
    if flask.request.headers.get('Password') != os.environ['PASSWORD']: flask.abort(403)
    with open(settings['folder'] + '/notes', 'a+') as file:
        if flask.request.method == 'POST':
            file.write(flask.request.form['word'] + '\\n'); file.flush(); os.fsync(file.fileno())
        file.seek(0)
        return file.read()
app.run('0.0.0.0', 8080)`

const unit = `[Service]
User=notes
EnvironmentFile=/etc/notes.env
ExecStart=/usr/bin/python3 /opt/notes/server.py
[Install]
WantedBy=multi-user.target`

const ask = `curl -fsS -m 10 -H 'Password: ${password}' http://$server:8080/`

export const ownProgram: Service = {
  packages: ['python3-flask'],
  install: `${aptInstall(['python3-flask'])}
useradd --system notes; install -d -o notes -g notes -m 750 /srv/notes; mkdir /opt/notes /etc/notes
cat >/opt/notes/server.py <<'END'\n${program}\nEND
cat >/etc/systemd/system/notes.service <<'END'\n${unit}\nEND
echo '{"folder": "/srv/notes"}' >/etc/notes/notes.json; echo PASSWORD=${password} >/etc/notes.env; chmod 600 /etc/notes.env
systemctl enable -q --now notes; until ss -Htln 'sport = 8080' | grep -q .; do sleep 0.2; done`,
  options: '--service notes',
  write: `${ask} -d word=$word`,
  read: ask,
}
