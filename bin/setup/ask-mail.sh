# Prints `state FOLDER` for the folders into which Postfix and Dovecot deliver by default, and `home FOLDER` for a home with mail.
[ ! -d /var/mail ] || echo state /var/mail
getent passwd | awk -F: '$3 >= 1000 && $3 < 60000 { print $6 }' | while read -r home; do
  for name in Maildir mail Mailbox mdbox sdbox; do [ ! -e "$home/$name" ] || { echo "home $home"; break; }; done
done
