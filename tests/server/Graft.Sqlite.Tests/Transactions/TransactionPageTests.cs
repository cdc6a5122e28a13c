#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using Graft.Testing;

namespace Graft.Sqlite.Tests;

/// <summary>Runs the example from the transactions documentation page verbatim.</summary>
public sealed class TransactionPageTests
{
    [Fact]
    public void The_documented_example_transfers_money() =>
        ClusterTests.Play(
            static async (world, at) =>
            {
                await world.StartThreeAsync();
                SqliteDatabase database = at("b");
                await database.ExecuteAsync(
                    TestDatabase.Request(
                        "CREATE TABLE account(name TEXT PRIMARY KEY, cents INTEGER NOT NULL); "
                            + "INSERT INTO account VALUES ('ann', "
                            + "1000), ('bob', 0)"
                    )
                );

                // The page begins.
                long left = await database.InTransactionAsync(async transaction =>
                {
                    SqlAnswer read = await transaction.ExecuteAsync(
                        new SqlRequest([new SqlStatement("SELECT cents FROM account WHERE name = 'ann'")])
                    );
                    long cents = ((SqlRows)read.Results[0])[0][0].Integer;
                    if (cents >= 300)
                    {
                        await transaction.ExecuteAsync(
                            new SqlRequest([
                                new SqlStatement("UPDATE account SET cents = cents - 300 WHERE name = 'ann'"),
                                new SqlStatement("UPDATE account SET cents = cents + 300 WHERE name = 'bob'"),
                            ])
                        );
                        cents -= 300;
                    }

                    return cents;
                });

                // The page ends.
                Assert.Equal(700, left);
                SqlRead all = await database.QueryAsync(
                    new SqlQuery([new SqlStatement("SELECT cents FROM account ORDER BY name")])
                );
                Assert.Equal("700\n300", TestDatabase.Text(all.Answer));
            }
        );

    [Fact]
    public void The_documentation_contains_the_tested_example()
    {
        string source = File.ReadAllText(
            Path.Combine(
                SourceTree.Root,
                "tests",
                "server",
                "Graft.Sqlite.Tests",
                "Transactions",
                "TransactionPageTests.cs"
            )
        );
        string shown = source.Split("// The page begins.\n")[1].Split("        // The page ends.")[0];
        string page = File.ReadAllText(Path.Combine(SourceTree.Root, "docs", "server", "transactions.md"));

        Assert.Contains(
            shown.Trim().Replace("\n                ", "\n", StringComparison.Ordinal),
            page,
            StringComparison.Ordinal
        );
    }
}
