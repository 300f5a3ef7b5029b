/** Debian's WordPress with nginx, PHP and MariaDB. It has uploads, a certificate in the folder of certbot, a job, and a second site of its own. */
import { aptInstall, password, type Service } from '../service.ts'

const installed = [
  'nginx',
  'php-fpm',
  'php-mysql',
  'mariadb-server',
  'wordpress',
  'wordpress-theme-twentytwentyfive',
  'certbot',
]

/** As certbot does it: a new pair of files, and new links to them. */
export const renewCertificate = `cd /etc/letsencrypt; mkdir -p archive/blog.test live/blog.test; nth=$(ls archive/blog.test | wc -l)
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=blog.test -days 90 \\
  -keyout archive/blog.test/privkey$nth.pem -out archive/blog.test/fullchain$nth.pem 2>/dev/null
for name in privkey fullchain; do ln -sf ../../archive/blog.test/$name$nth.pem live/blog.test/$name.pem; done; cd /`

const sites = `server {
  listen 80 default_server; listen 443 ssl default_server; server_name blog.test;
  ssl_certificate /etc/letsencrypt/live/blog.test/fullchain.pem; ssl_certificate_key /etc/letsencrypt/live/blog.test/privkey.pem;
  root /usr/share/wordpress; index index.php; client_max_body_size 64m;
  location /wp-content { root /var/lib/wordpress; }
  location ~ \\.php$ { include snippets/fastcgi-php.conf; fastcgi_pass unix:/run/php/php8.4-fpm.sock; }
}
server {
  listen 80; server_name shop.test; root /var/www/shop; index index.php;
  location ~ \\.php$ { include snippets/fastcgi-php.conf; fastcgi_pass unix:/run/php/php8.4-fpm.sock; }
}`

const config = `<?php
define('DB_NAME', 'blog'); define('DB_USER', 'blog'); define('DB_PASSWORD', '${password}'); define('DB_HOST', 'localhost');
define('WP_CONTENT_DIR', '/var/lib/wordpress/wp-content'); define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);`

export const curl = 'curl -ksS -m 60 --resolve blog.test:443:$server --resolve shop.test:80:$server'

const logIn = `jar=$(mktemp); get() { ${curl} -f -b $jar -c $jar "$@"; }
get -o /dev/null https://blog.test/wp-login.php; get -o /dev/null -d 'log=anna&pwd=${password}' https://blog.test/wp-login.php
nonce=$(get 'https://blog.test/wp-admin/admin-ajax.php?action=rest-nonce')`

export const wordpress: Service = {
  packages: [...installed, 'php-zip', 'unattended-upgrades'],
  install: `${aptInstall(installed)}
${renewCertificate}
cat >/etc/nginx/sites-available/blog <<'END'\n${sites}\nEND
rm /etc/nginx/sites-enabled/default; ln -s ../sites-available/blog /etc/nginx/sites-enabled
cat >/etc/wordpress/config-blog.test.php <<'END'\n${config}\nEND
chown root:www-data /etc/wordpress/config-blog.test.php; chmod 640 /etc/wordpress/config-blog.test.php
mkdir /var/www/shop; echo '<?php echo "first edition, uploads up to ", ini_get("upload_max_filesize"), class_exists("ZipArchive") ? " with zip" : "";' >/var/www/shop/index.php
sed -i 's/^upload_max_filesize.*/upload_max_filesize = 64M/' /etc/php/8.4/fpm/php.ini
echo '* * * * * www-data test -e /usr/share/wordpress/wp-cron.php; touch /tmp/job-has-run' >/etc/cron.d/blog
mariadb -e "CREATE DATABASE blog; GRANT ALL ON blog.* TO blog@localhost IDENTIFIED BY '${password}'"
systemctl restart nginx php8.4-fpm; server=127.0.0.1
${curl} -d 'weblog_title=Blog&user_name=anna&admin_password=${password}&admin_password2=${password}&admin_email=anna@example.org' \\
  'https://blog.test/wp-admin/install.php?step=2' | grep -q Success`,
  options: '--mount /var/lib/wordpress --service mariadb --service php8.4-fpm --service nginx',
  write: `${logIn}
echo $word | get -o /dev/null -H "X-WP-Nonce: $nonce" -H 'Content-Type: text/plain' -H "Content-Disposition: attachment; filename=$word.txt" \\
  --data-binary @- 'https://blog.test/?rest_route=/wp/v2/media'`,
  read: `${logIn}; get https://blog.test/ | grep -q 'Hello world'
list() { get -H "X-WP-Nonce: $nonce" "https://blog.test/?rest_route=/wp/v2/media&context=edit&_fields=source_url&per_page=100&page=$1" 2>/dev/null; }
for url in $(page=1; while list $page; do page=$((page + 1)); done | tr -d '\\\\' | grep -o 'https:[^"]*'); do get $url; done`,
}
