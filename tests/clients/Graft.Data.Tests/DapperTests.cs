using Dapper;

namespace Graft.Data.Tests;

/// <summary>Dapper works on a connection as it does on one to a local file.</summary>
public sealed class DapperTests(SharedServer server)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rows_become_objects()
    {
        await using GraftConnection connection = server.Open();
        await connection.ExecuteAsync(
            """
            CREATE TABLE owner(id INTEGER PRIMARY KEY, name TEXT NOT NULL);
            CREATE TABLE pet(id INTEGER PRIMARY KEY, name TEXT NOT NULL, owner_id INTEGER NOT NULL REFERENCES owner,
                weight REAL, chipped INTEGER NOT NULL)
            """
        );
        long ann = await connection.ExecuteScalarAsync<long>(
            "INSERT INTO owner(name) VALUES (@Name) RETURNING id",
            new { Name = "ann" }
        );
        int inserted = await connection.ExecuteAsync(
            "INSERT INTO pet(name, owner_id, weight, chipped) VALUES (@Name, @Owner, @Weight, @Chipped)",
            new[]
            {
                new
                {
                    Name = "rex",
                    Owner = ann,
                    Weight = (double?)12.5,
                    Chipped = true,
                },
                new
                {
                    Name = "tom",
                    Owner = ann,
                    Weight = (double?)null,
                    Chipped = false,
                },
            }
        );

        Pet[] pets =
        [
            .. await connection.QueryAsync<Pet, Owner, Pet>(
                "SELECT p.*, o.* FROM pet AS p JOIN owner AS o ON o.id = p.owner_id WHERE p.name IN "
                    + "@names ORDER BY p.id",
                static (pet, owner) => pet with { Owner = owner },
                new { names = new List<string> { "rex", "tom", "none" } }
            ),
        ];

        Assert.Equal(2, inserted);
        Assert.Equal(
            new Pet
            {
                Id = 1,
                Name = "rex",
                Weight = 12.5,
                Chipped = true,
                Owner = new Owner(ann, "ann"),
            },
            pets[0]
        );
        Assert.Null(pets[1].Weight);
    }

    [Fact]
    public async Task Several_results_are_read_one_after_the_other()
    {
        await using GraftConnection connection = server.Open();

        await using SqlMapper.GridReader results = await connection.QueryMultipleAsync(
            "SELECT @first; SELECT 'two' UNION ALL SELECT 'three'",
            new { first = 1 }
        );

        Assert.Equal(1, await results.ReadSingleAsync<int>());
        Assert.Equal(["two", "three"], await results.ReadAsync<string>());
    }

    [Fact]
    public void Transactions_are_passed_along()
    {
        using GraftConnection connection = server.Open();
        connection.Execute("CREATE TABLE dapper_transaction(n)");

        using (GraftTransaction undone = connection.BeginTransaction())
        {
            connection.Execute("INSERT INTO dapper_transaction VALUES (1)", transaction: undone);
        }

        using GraftTransaction transaction = connection.BeginTransaction();
        connection.Execute("INSERT INTO dapper_transaction VALUES (2)", transaction: transaction);
        transaction.Commit();

        Assert.Equal([2], connection.Query<int>("SELECT n FROM dapper_transaction"));
    }

    [Fact]
    public async Task Rows_can_be_streamed_unbuffered()
    {
        await using GraftConnection connection = server.Open();
        const string Sql =
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000) SELECT i FROM n";

        long sum = 0;
        await foreach (long number in connection.QueryUnbufferedAsync<long>(Sql).WithCancellation(Cancellation))
        {
            sum += number;
        }

        Assert.Equal(1_250_025_000, sum);
    }

    private sealed record Owner(long Id, string Name);

    private sealed record Pet
    {
        public long Id { get; init; }

        public string Name { get; init; } = "";

        public double? Weight { get; init; }

        public bool Chipped { get; init; }

        public Owner? Owner { get; init; }
    }
}
