#!/usr/bin/env python3
"""A SQLite state machine that runs once for each command: graft start --fsm fsm.py

The only argument is JSON, in which "type" 1 resets the state, 2 is a query and 3 is a command. Standard output is the
result. A nonzero exit status rejects the request, with standard error as the message. The state doesn't need to be
durable, because the node replays the whole log at each start.
"""
import json
import os
import sqlite3
import sys

INIT, QUERY, COMMAND = 1, 2, 3

asked = json.loads(sys.argv[1])
path = f".{asked['id']}.db"

if asked["type"] == INIT:
    if os.path.exists(path):
        os.remove(path)
    sys.exit()

database = sqlite3.connect(path)
try:
    if asked["type"] == COMMAND:
        database.executescript(asked["data"])
        database.commit()
    else:
        # Run queries on an in-memory copy, so that they can't change the database.
        copy = sqlite3.connect(":memory:")
        database.backup(copy)
        copy.row_factory = sqlite3.Row
        print(json.dumps([dict(row) for row in copy.execute(asked["data"])], indent=2))
except sqlite3.Error as error:
    sys.exit(str(error))
