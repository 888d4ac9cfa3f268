#!/usr/bin/python3
"""Answers each connection on $PORT with the name of its host. Like most servers, it writes a file when it starts."""
import os
import socket

with open("pid", "w") as file:
    file.write(str(os.getpid()))
listener = socket.create_server(("", int(os.environ["PORT"])))
while True:
    connection, _ = listener.accept()
    try:
        connection.sendall(socket.gethostname().encode())
    except OSError:
        pass
    connection.close()
