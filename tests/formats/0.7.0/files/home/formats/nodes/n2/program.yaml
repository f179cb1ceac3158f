command: sed -u '/"die"/Q' | python3 bank.py
directory: /srv/raftctl/formats
