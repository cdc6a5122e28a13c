"""A database backend for Django 5.2 and 6, selected with `"ENGINE": "graft.django"`.

It extends Django's SQLite backend and keeps its vendor name, so migrations and libraries generate SQL for SQLite.
"""
