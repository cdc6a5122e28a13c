# ruff: noqa: PT009, PT027
from datetime import datetime, timedelta, timezone

from django.db import IntegrityError, OperationalError, connection, models, transaction
from django.db.models import F, StdDev, Value, Variance, functions
from django.test import TestCase, TransactionTestCase

from .models import Sale, Shop

NOON = datetime(2020, 3, 7, 17, tzinfo=timezone.utc)


class QueryTests(TestCase):
    databases = "__all__"

    def test_expressions_have_the_same_results_as_on_sqlite(self) -> None:
        expressions = [
            F("digest"),
            F("cents").bitxor(5),
            F("at") + timedelta(hours=30),
            F("at") - Value(NOON),
            functions.ExtractHour("at"),
            functions.TruncWeek("at"),
            functions.LPad("item", 6, Value("é-")),
            functions.Reverse(functions.Repeat("item", 2)),
            functions.SHA224("item"),
            functions.Round(100 / functions.Cot("cents"), 6),
        ]
        results = []
        for alias in ("default", "sqlite"):
            shop, sales = Shop.objects.using(alias).create(), Sale.objects.using(alias)
            sales.bulk_create(Sale(shop=shop, cents=day**2, at=NOON + timedelta(day)) for day in range(1, 4))
            sales.update(item=functions.RPad("item", F("cents"), Value("!")))
            spread = sales.aggregate(a=StdDev("cents", sample=True), b=Variance("cents", filter=models.Q(cents__gt=1)))
            results.append((list(sales.order_by("at").values_list(*expressions)), spread))

        self.assertEqual(results[0], results[1])

    def test_random_differs_between_rows(self) -> None:
        Shop.objects.bulk_create(Shop() for _ in range(50))

        numbers = set(Shop.objects.order_by("?").values_list(functions.Random(), flat=True))

        self.assertEqual(len(numbers), 50)
        self.assertTrue(all(0 <= number < 1 for number in numbers))

    def test_a_failed_constraint_rolls_back_only_its_savepoint(self) -> None:
        shop = Shop.objects.create()
        Sale.objects.create(shop=shop, at=NOON)

        # The first time is on the next day in UTC, but not in New York.
        for at, constraint in ((NOON + timedelta(hours=9), "daily"), (NOON.replace(year=1999), "recent")):
            with self.assertRaisesMessage(IntegrityError, constraint), transaction.atomic():
                Sale.objects.create(shop=Shop.objects.create(), at=at)

        self.assertEqual((Shop.objects.count(), Sale.objects.count()), (1, 1))

    def test_logging_a_query_quotes_its_parameters(self) -> None:
        with self.assertNumQueries(1) as queries, connection.cursor() as cursor:
            cursor.execute("SELECT %(name)s, '%%'", {"name": "o'clock"})
            self.assertEqual(cursor.fetchall(), [("o'clock", "%")])

        self.assertEqual(queries[0]["sql"], "SELECT 'o''clock', '%'")


class CommitTests(TransactionTestCase):
    def test_a_commit_checks_foreign_keys(self) -> None:
        with self.assertRaises(IntegrityError), transaction.atomic():
            Sale.objects.create(shop_id=404, at=NOON)

        self.assertFalse(Sale.objects.exists())

    def test_a_transaction_that_is_lost_in_an_inner_block_fails_the_outer_block(self) -> None:
        def write() -> None:
            Shop.objects.create()
            with self.assertRaises(OperationalError), transaction.atomic():
                connection.connection._check().abort("a failover")
                Shop.objects.create()

        with self.assertRaisesMessage(OperationalError, "a failover"):
            transaction.atomic(write)()

        self.assertFalse(Shop.objects.exists())

    def test_a_regular_expression_works_only_in_a_query(self) -> None:
        Shop.objects.create(name="Corner")
        shops = Shop.objects.filter(name__iregex="^c")

        self.assertEqual(shops.count(), 1)
        with self.assertRaisesMessage(OperationalError, "regexp"):
            shops.update(name="")
        self.assertTrue(connection.is_usable())

    def test_rebuilding_a_table_keeps_the_rows_that_refer_to_it(self) -> None:
        Sale.objects.create(shop=Shop.objects.create(name="corner"), at=NOON)
        longer = models.CharField(max_length=40, null=True)
        longer.set_attributes_from_name("name")

        with connection.schema_editor() as editor:
            editor.alter_field(Shop, Shop._meta.get_field("name"), longer)

        self.assertEqual(Sale.objects.get().shop.name, "corner")
        Shop.objects.update(name=None)
