#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using System.Diagnostics;
using System.Reflection;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Measures the work that three nodes do for one request. Timings vary by more than a third between runs, so this
/// counts machine-independent quantities: scheduled work items, log fsyncs and allocated bytes.
/// </summary>
/// <remarks>
/// A decrease of more than 20% fails too. The baseline must then be updated, or the figure could grow back unnoticed.
/// </remarks>
public sealed class WorkTests
{
    private const int Rounds = 5;
    private const int Requests = 40;
    private const double Tolerance = 0.2;

    // The baselines are for unoptimized code. Once earlier tests have made the JIT optimize the write path, the same
    // requests allocate a quarter less (measured with DOTNET_TieredCompilation=0).
    private const double OptimizedBytesRatio = 0.75;

    // In a Debug build, every call of an async method allocates its state machine.
    private static readonly bool IsDebug =
        typeof(SqliteDatabase).Assembly.GetCustomAttribute<DebuggableAttribute>() is { IsJITOptimizerDisabled: true };

    private static readonly SqlRequest Insert = TestDatabase.Request("INSERT INTO t(n) VALUES (1)");
    private static readonly SqlRequest Read = TestDatabase.Request("SELECT n FROM t WHERE id = 1");
    private static readonly SqlRequest Update = TestDatabase.Request("UPDATE t SET n = n + 1 WHERE id = 1");

    [Fact]
    public void An_insert_takes_as_much_work_as_before() =>
        Expect(new Work(Pieces: 35, Flushes: 3, Bytes: IsDebug ? 26_000 : 17_600), static async database =>
            await database.ExecuteAsync(Insert)
        );

    [Fact]
    public void A_linearizable_read_takes_as_much_work_as_before() =>
        Expect(new Work(Pieces: 22, Flushes: 0, Bytes: IsDebug ? 12_200 : 8_900), static async database =>
            await database.QueryAsync(new SqlQuery(Read.Statements))
        );

    [Fact]
    [Trait("Tier", "All")]
    public void An_optimistic_transaction_takes_as_much_work_as_before() =>
        Expect(new Work(Pieces: 58, Flushes: 3, Bytes: IsDebug ? 55_000 : 44_800), static async database =>
        {
            await using SqlTransaction transaction = await database.BeginAsync(LockCluster.Optimistic);
            await transaction.ExecuteAsync(Read);
            await transaction.ExecuteAsync(Update);
            await transaction.CommitAsync();
        });

    private static void Expect(Work expected, Func<SqliteDatabase, Task> request) =>
        ClusterTests.Play(
            async (world, at) =>
            {
                await world.StartThreeAsync();
                SqliteDatabase database = at(world.Nodes.Single(static node => node.Value.Group().IsLeader).Key);
                await database.ExecuteAsync(
                    TestDatabase.Request("CREATE TABLE t(id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (1, 0)")
                );

                // The first rounds fill pools and caches.
                var rounds = new List<Work>();
                for (int round = 0; round < Rounds; round++)
                {
                    Work before = Count(world);
                    for (int each = 0; each < Requests; each++)
                    {
                        await request(database);
                    }

                    Work after = Count(world);
                    rounds.Add(
                        new Work(
                            (after.Pieces - before.Pieces) / Requests,
                            (after.Flushes - before.Flushes) / Requests,
                            (after.Bytes - before.Bytes) / Requests
                        )
                    );
                }

                Work found = rounds.MinBy(static work => work.Bytes);
                Assert.True(
                    IsNear(found.Pieces, expected.Pieces)
                        && IsNear(found.Flushes, expected.Flushes)
                        && (
                            IsNear(found.Bytes, expected.Bytes)
                            || IsNear(found.Bytes, expected.Bytes * OptimizedBytesRatio)
                        ),
                    $"Expected about {expected}, and found {found}."
                );
            }
        );

    // The whole simulation runs on this thread.
    private static Work Count(MemoryCluster world) =>
        new(
            world.World.Steps,
            world.Nodes.Values.Sum(static node => node.LogFlushes),
            GC.GetAllocatedBytesForCurrentThread()
        );

    private static bool IsNear(double found, double expected) => Math.Abs(found - expected) <= expected * Tolerance;

    private readonly record struct Work(double Pieces, double Flushes, double Bytes);
}
