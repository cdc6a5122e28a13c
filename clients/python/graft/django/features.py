"""The capabilities of Graft. Django's own flags would describe the SQLite library of the Python interpreter."""

from django.db.backends.sqlite3 import features as sqlite


class DatabaseFeatures(sqlite.DatabaseFeatures):
    max_query_params = 32_766
    can_alter_table_drop_column = True
    can_return_columns_from_insert = True
    can_return_rows_from_bulk_insert = True
    can_return_rows_from_update = True
    supports_aggregate_order_by_clause = True
    supports_json_field = True
    supports_uuid7_function = True
