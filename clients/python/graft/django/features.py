"""The capabilities of Graft. Django's own flags would describe the SQLite library of the Python interpreter."""

import django
from django.db.backends.sqlite3 import features as sqlite
from django.utils.functional import cached_property


class DatabaseFeatures(sqlite.DatabaseFeatures):
    max_query_params = 32_766
    can_alter_table_drop_column = True
    can_return_columns_from_insert = True
    can_return_rows_from_bulk_insert = True
    can_return_rows_from_update = True
    supports_aggregate_order_by_clause = True
    supports_json_field = True
    supports_uuid7_function = True

    @cached_property
    def django_test_skips(self) -> dict[str, set[str]]:
        """The tests of Django's own suite that don't apply. Django fails on the name of a test that it lacks."""
        internals = {
            "test_creation.TestDbSignatureTests.test_custom_test_name",
            "test_creation.TestDbSignatureTests.test_get_test_db_clone_settings_name",
            "test_features.FeaturesTests.test_supports_json_field_operational_error",
            "tests.Tests.test_check_database_version_supported",
        }
        limits = set()
        if django.VERSION >= (6, 0):
            limits.add("test_features.FeaturesTests.test_max_query_params_respects_variable_limit")
            limits.add("test_operations.SQLiteOperationsTests.test_bulk_batch_size_respects_variable_limit")
        if django.VERSION >= (6, 1):
            internals.add("test_creation.TestDbSignatureTests.test_setup_worker_connection_respects_test_database_name")
            limits.add("tests.LastExecutedQueryTest.test_parameter_count_exceeds_variable_or_column_limit")
        largest_rowid = {
            f"model_fields.test_autofield.{field}Tests.test_backend_range_{case}"
            for field in ("AutoField", "BigAutoField", "SmallAutoField")
            for case in ("max_value_lookups", "save")
        } | {"model_fields.test_autofield.BigAutoFieldTests.test_documented_range"}

        return {
            **super().django_test_skips,
            "Graft has no database files or local SQLite library.": {f"backends.sqlite.{each}" for each in internals},
            "A connection can't read or change SQLite's limits.": {f"backends.sqlite.{each}" for each in limits},
            "Graft rejects the largest rowid, after which SQLite would choose rowids at random.": largest_rowid,
        }
