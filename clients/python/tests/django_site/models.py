from django.db import models
from django.db.models.functions import MD5, TruncDate


class Shop(models.Model):
    name = models.CharField(max_length=20)


class Sale(models.Model):
    shop = models.ForeignKey(Shop, models.CASCADE)
    item = models.TextField(default="tea")
    cents = models.IntegerField(default=1)
    at = models.DateTimeField()
    digest = models.GeneratedField(expression=MD5("item"), output_field=models.TextField(), db_persist=True)

    class Meta:
        constraints = (
            models.UniqueConstraint(TruncDate("at"), name="daily"),
            models.CheckConstraint(condition=models.Q(at__year__gte=2000), name="recent"),
        )
