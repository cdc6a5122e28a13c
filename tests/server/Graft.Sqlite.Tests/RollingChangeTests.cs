using Graft.Consensus;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Tests a rolling engine upgrade while clients write. The engines differ only in a setting or the rule set, so the
/// tests run on any host.
/// </summary>
[Trait("Tier", "All")]
public sealed class RollingChangeTests
{
    // The last node is the initial leader.
    private static readonly string[] Names = ["b", "c", "a"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NodesAreRestartedOneByOneAndNoWriteIsLost(bool isOfRules)
    {
        Play(RestartAllAsync, isOfRules: isOfRules);

        static async Task RestartAllAsync(Fleet fleet)
        {
            Task<int> writing = fleet.WriteUntilToldAsync();
            foreach (string name in Names)
            {
                Assert.False(await fleet.IsChangedAsync());
                await fleet.RestartAsync(name, isNew: true);
            }

            await fleet.World.World.UntilAsync(
                () => fleet.Machines.Values.All(static machine => machine.IsOwnInForce),
                "all have changed"
            );
            await fleet.PassAsync(TimeSpan.FromSeconds(2));

            int written = await fleet.EndWritingAsync(writing);
            Assert.True(written > 20, $"{written} writes");
            Assert.True(await fleet.IsChangedAsync());
            await fleet.ExpectSameAsync(written);
        }
    }

    [Fact]
    public void Rolling_back_a_partial_upgrade_changes_nothing() =>
        Play(static async fleet =>
        {
            Task<int> writing = fleet.WriteUntilToldAsync();
            await fleet.RestartAsync("b", isNew: true);
            await fleet.RestartAsync("c", isNew: true);
            await fleet.World.World.UntilAsync(
                () => fleet.Machines["b"].Awaited(fleet.Members).Count == 1,
                "b and c have offered it"
            );
            Assert.EndsWith(
                "(2 of 3 are ready)",
                fleet.Machines["b"].ExplainLibrary(fleet.Members),
                StringComparison.Ordinal
            );
            Assert.Equal(fleet.World.Nodes["a"].Id, Assert.Single(fleet.Machines["c"].Awaited(fleet.Members)));

            await fleet.RestartAsync("b", isNew: false);
            await fleet.RestartAsync("a", isNew: true);
            await fleet.PassAsync(TimeSpan.FromSeconds(10));
            Assert.False(await fleet.IsChangedAsync());

            await fleet.RestartAsync("a", isNew: false);
            await fleet.RestartAsync("c", isNew: false);
            await fleet.PassAsync(TimeSpan.FromSeconds(10));
            int written = await fleet.EndWritingAsync(writing);
            Assert.False(await fleet.IsChangedAsync());
            await fleet.ExpectSameAsync(written);
        });

    [Fact]
    public void All_nodes_can_downgrade_after_the_change() =>
        Play(static async fleet =>
        {
            Task<int> writing = fleet.WriteUntilToldAsync();
            await GoOverAsync(isNew: true);
            await GoOverAsync(isNew: false);
            await fleet.ExpectSameAsync(await fleet.EndWritingAsync(writing));

            async Task GoOverAsync(bool isNew)
            {
                foreach (string name in Names)
                {
                    await fleet.RestartAsync(name, isNew);
                }

                await fleet.World.World.UntilAsync(
                    () => fleet.Machines.Values.All(static machine => machine.IsOwnInForce),
                    "all have changed"
                );
                Assert.Equal(isNew, await fleet.IsChangedAsync());
            }
        });

    [Fact]
    public void A_node_that_missed_the_change_catches_up_from_a_snapshot() =>
        Play(
            static async fleet =>
            {
                foreach (string name in Names)
                {
                    await fleet.RestartAsync(name, isNew: true);
                }

                // Stop the last node as soon as it has offered the new engine, so that the change happens without it.
                await fleet.World.StopAsync("c");
                await fleet.World.World.UntilAsync(
                    () => fleet.Machines["a"].IsOwnInForce || fleet.Machines["a"].Awaited(fleet.Members).Count > 0,
                    "it's decided"
                );
                Task<int> writing = fleet.WriteUntilToldAsync();
                await fleet.PassAsync(TimeSpan.FromSeconds(5));
                await fleet.World.Nodes["a"].Group().TakeSnapshotAsync();
                await fleet.World.Nodes["b"].Group().TakeSnapshotAsync();
                await fleet.StartAsync("c");
                await fleet.World.World.UntilAsync(
                    () => fleet.Machines.Values.All(static machine => machine.IsOwnInForce),
                    "all have changed"
                );
                await fleet.ExpectSameAsync(await fleet.EndWritingAsync(writing));
            },
            trailing: 5
        );

    private static void Play(Func<Fleet, Task> story, ulong trailing = 10_000, bool isOfRules = false)
    {
        string root = TestDatabase.NewRoot();
        try
        {
            MemoryCluster.Play(async world =>
            {
                world.TrailingEntries = trailing;
                var fleet = new Fleet(world, root, isOfRules);
                await fleet.BeginAsync();
                await story(fleet);
                await fleet.EndAsync();
            });
        }
        finally
        {
            if (Directory.Exists(root))
            {
                Directory.Delete(root, recursive: true);
            }
        }
    }

    /// <summary>Three nodes, each of which offers the engine it was started with.</summary>
    private sealed class Fleet
    {
        private readonly string _root;
        private readonly bool _isOfRules;
        private readonly Dictionary<string, bool> _isNew = new(StringComparer.Ordinal);
        private readonly Dictionary<string, (CancellationTokenSource End, Task Running)> _agreeing = new(
            StringComparer.Ordinal
        );
        private bool _isToldToEnd;

        internal Fleet(MemoryCluster world, string root, bool isOfRules)
        {
            (World, _root, _isOfRules) = (world, root, isOfRules);
            world.Around = (name, _) =>
                Machines[name] = new SqliteStateMachine(
                    new SqliteOptions
                    {
                        Directory = Path.Combine(_root, name),
                        Inline = true,
                        Time = world.World.Time,
                        ForeignKeys = _isOfRules || !_isNew.GetValueOrDefault(name),
                        Rules = _isOfRules && !_isNew.GetValueOrDefault(name) ? RuleSets.Seventh : RuleSets.Newest,
                    }
                );
        }

        internal MemoryCluster World { get; }

        internal SortedDictionary<string, SqliteStateMachine> Machines { get; } = new(StringComparer.Ordinal);

        internal Membership Members => World.Nodes.Values.First().Group().Members;

        private SqliteDatabase Any => At(World.Nodes.Keys.First());

        internal async Task BeginAsync()
        {
            foreach (string name in Names.Order(StringComparer.Ordinal))
            {
                await StartAsync(name);
            }

            await WriteAsync(
                "CREATE TABLE p(id INTEGER PRIMARY KEY); CREATE TABLE child(p REFERENCES p); CREATE TABLE t(id "
                    + "INTEGER PRIMARY KEY, r DEFAULT (random()), at DEFAULT CURRENT_TIMESTAMP)"
            );
        }

        internal async Task EndAsync()
        {
            foreach (string name in _agreeing.Keys.ToArray())
            {
                await StopAgreeingAsync(name);
            }
        }

        internal async Task StartAsync(string name)
        {
            await World.StartAsync(name, name == "a" && !World.Disks.ContainsKey("a") ? [] : [name == "a" ? "b" : "a"]);
            await StopAgreeingAsync(name);
            var end = new CancellationTokenSource();
            _agreeing[name] = (end, At(name).KeepAgreedAsync(end.Token));
        }

        internal async Task RestartAsync(string name, bool isNew)
        {
            await StopAgreeingAsync(name);
            await World.StopAsync(name);
            _isNew[name] = isNew;
            await StartAsync(name);
        }

        internal Task PassAsync(TimeSpan time) => World.World.DelayAsync(time);

        /// <summary>Returns whether the new engine is active: it has the newest rules, or no foreign keys.</summary>
        internal async Task<bool> IsChangedAsync()
        {
            SqlAnswer answer = await WriteAsync("INSERT INTO child VALUES (1)");
            return _isOfRules ? Any.Machine.SqlRulesVersion == RuleSets.Newest.Number : answer.FirstFailure is null;
        }

        /// <summary>Writes rows one at a time, retrying each until it is acknowledged.</summary>
        internal async Task<int> WriteUntilToldAsync()
        {
            ulong session = await Any.Group.OpenSessionAsync(TimeSpan.FromHours(1));
            int written = 0;
            while (!_isToldToEnd)
            {
                SqlAnswer answer = await WriteAsync(
                    "INSERT INTO t DEFAULT VALUES",
                    new WriteOptions { Session = session, Sequence = (ulong)written + 1 }
                );
                Assert.Null(answer.FirstFailure);
                written++;
                await PassAsync(TimeSpan.FromMilliseconds(50));
            }

            return written;
        }

        internal async Task<int> EndWritingAsync(Task<int> writing)
        {
            _isToldToEnd = true;
            return await writing;
        }

        internal async Task ExpectSameAsync(int written)
        {
            var all = new List<string>();
            foreach (string name in World.Nodes.Keys)
            {
                Assert.Null(At(name).Group.Halted);
                SqlRead read = await At(name)
                    .QueryAsync(
                        new SqlQuery([
                            new SqlStatement("SELECT * FROM t"),
                            new SqlStatement("SELECT count(*) FROM child"),
                            new SqlStatement("SELECT count(*) FROM gifts_content"),
                            new SqlStatement("PRAGMA integrity_check"),
                        ]),
                        cancellation: CancellationToken.None
                    );
                Assert.Equal(written, Assert.IsType<SqlRows>(read.Answer.Results[0]).Count);
                all.Add(TestDatabase.Text(read.Answer));
            }

            Assert.Equal(3, all.Count);
            Assert.Single(all.Distinct(StringComparer.Ordinal));
        }

        private SqliteDatabase At(string name) => new(World.Nodes[name].Group(), Machines[name]);

        private async Task<SqlAnswer> WriteAsync(string sql, WriteOptions options = default)
        {
            while (true)
            {
                try
                {
                    return (await Any.ExecuteAsync(TestDatabase.Request(sql), options, CancellationToken.None)).Answer;
                }
                catch (GraftException)
                {
                    await PassAsync(TimeSpan.FromMilliseconds(20));
                }
            }
        }

        private async Task StopAgreeingAsync(string name)
        {
            if (_agreeing.Remove(name, out (CancellationTokenSource End, Task Running) agreeing))
            {
                Cancel(agreeing.End);
                await agreeing.Running;
                agreeing.End.Dispose();
            }
        }

        // CancelAsync would leave the simulation, but the analyzer requires it in async methods.
        private static void Cancel(CancellationTokenSource source) => source.Cancel();
    }
}
