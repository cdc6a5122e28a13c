using System.Globalization;
using Graft.Consensus;
using Graft.Swarm;
using Graft.Testing;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>
/// Compares a point-in-time replay from a snapshot and the log with a node that stopped at the same index.
/// </summary>
public sealed class ReplayTests
{
    private const int Steps = 70;

    private static readonly string[] Names = ["a", "b", "c"];

    // The node's internal state, which clients do not see.
    private static readonly string[] Own =
    [
        "SELECT name || ' ' || quote(value) FROM _graft_setting ORDER BY name",
        "SELECT offset || ' ' || hex(bytes) FROM _graft_load ORDER BY offset",
    ];

    public static TheoryData<ulong> Seeds => TestTier.Seeds(quick: 2, all: 3, soak: 5);

    /// <summary>
    /// The nodes start with statement replication, and upgrade and convert along the way. Compares both user rows and
    /// internal state: sessions with their cached results, the agreed engine, and the log position.
    /// </summary>
    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Seeds))]
    public void A_replay_that_stops_anywhere_has_the_database_of_a_node_that_stopped_there(ulong seed)
    {
        string root = TestDatabase.NewRoot();
        try
        {
            MemoryCluster.Play(
                async world =>
                {
                    var random = new SeededRandom(seed);
                    var fleet = new Fleet(world, root, random, new LogCopy(random));
                    await fleet.PlayAsync();
                    await fleet.CompareAsync();
                },
                seed
            );
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    private sealed class Fleet
    {
        private readonly MemoryCluster _world;
        private readonly string _root;
        private readonly SeededRandom _random;
        private readonly LogCopy _copy;
        private readonly ScriptDraws _draws;
        private readonly SkewedTime _clock;
        private readonly Dictionary<string, SqliteStateMachine> _machines = new(StringComparer.Ordinal);
        private readonly Dictionary<string, (CancellationTokenSource End, Task Running)> _agreeing = [];
        private readonly List<(LogIndex Index, string State)> _stopped = [];
        private readonly HashSet<string> _updated = [];
        private ulong _session;
        private int _written;

        internal Fleet(MemoryCluster world, string root, SeededRandom random, LogCopy copy)
        {
            (_world, _root, _random, _copy, _draws) = (world, root, random, copy, new ScriptDraws(random));
            _clock = new SkewedTime(world.World.Time, TimeSpan.FromMinutes(1));
            world.Clock = _ => _clock;
            world.Around = (name, _) =>
                _machines[name] = Open(name, _updated.Contains(name) ? RuleSets.Newest : RuleSets.Second);
        }

        internal async Task PlayAsync()
        {
            foreach (string name in Names)
            {
                await StartAsync(name, name == "a" ? [] : ["a"]);
            }

            await Any.ExecuteAsync(TestDatabase.Request(ScriptDraws.Schema), default, CancellationToken.None);
            _session = await Any.Group.OpenSessionAsync(TimeSpan.FromHours(1));
            for (int i = 0; i < Steps; i++)
            {
                // All clocks start ahead and are corrected halfway.
                _clock.Skew = i < Steps / 2 ? _clock.Skew : TimeSpan.Zero;
                string name = Names[_random.Next(0, 2)];
                if (i % 12 == 11)
                {
                    name = Names[i / 12 % 3];
                    await StopAsync(name);
                    _stopped.Add(await LookAsync(name));
                    await WriteAsync();
                    _updated.Add(name);
                    await StartAsync(name);
                }
                else if (_random.Chance(70))
                {
                    _copy.Keep(_world.Disks[name], await _world.Nodes[name].Group().TakeSnapshotAsync());
                }
                else
                {
                    await WriteAsync();
                }
            }

            await WriteAsync();
            await _copy.FollowAsync(Any.Group);
            Assert.All(_machines.Values, static machine => Assert.True(machine.IsOwnInForce));
            foreach (string name in Names)
            {
                await StopAgreeingAsync(name);
            }
        }

        internal async Task CompareAsync()
        {
            var context = new MachineContext(_world.Nodes["a"].Cluster, new NodeId(99), GraftNode.DefaultGroup);
            foreach ((LogIndex index, string expected) in _stopped)
            {
                string name = $"replay-{index}";
                var options = new ReplayOptions { Through = index };
                await using (LogReplay replay = await _copy.ReplayAsync(Open(name, RuleSets.Newest), context, options))
                {
                    Assert.Equal(index, replay.Applied.Index);
                }

                Assert.Equal(expected, (await LookAsync(name)).State);
            }
        }

        private SqliteDatabase Any => At(_world.Nodes.Keys.ElementAt(_random.Next(0, _world.Nodes.Count - 1)));

        private SqliteDatabase At(string name) => new(_world.Nodes[name].Group(), _machines[name]);

        private SqliteStateMachine Open(string name, SqlRules rules) =>
            new(
                new SqliteOptions
                {
                    Directory = Path.Combine(_root, name),
                    Inline = true,
                    Time = _world.World.Time,
                    Rules = rules,
                }
            );

        private async Task WriteAsync()
        {
            await _world.World.DelayAsync(TimeSpan.FromMilliseconds(_random.Next(0, 3000)));
            try
            {
                SqliteDatabase database = Any;
                if (_random.Chance(200))
                {
                    await using SqlTransaction transaction = await database.BeginAsync(
                        LockCluster.Optimistic,
                        cancellation: CancellationToken.None
                    );
                    await transaction.ExecuteAsync(_draws.Request(), CancellationToken.None);
                    await WriteOnceAsync(Any);
                    await transaction.ExecuteAsync(_draws.Request(), CancellationToken.None);
                    await transaction.CommitAsync(default, CancellationToken.None);
                }
                else
                {
                    await WriteOnceAsync(database);
                }
            }
            catch (GraftException)
            {
                // No leader, a conflict, or no conversion yet. Whatever reached the log is the history to replay.
            }
        }

        // Some sequence numbers are reused with different statements.
        private async Task WriteOnceAsync(SqliteDatabase database)
        {
            _written += _random.Chance(800) ? 1 : 0;
            var options = new WriteOptions { Session = _session, Sequence = (ulong)_written + 1 };
            await database.ExecuteAsync(
                _draws.Request(),
                _random.Chance(700) ? options : default,
                CancellationToken.None
            );
        }

        private async Task StartAsync(string name, params string[] join)
        {
            await _world.StartAsync(name, join);
            var end = new CancellationTokenSource();
            _agreeing[name] = (end, At(name).KeepAgreedAsync(end.Token));
        }

        private async Task StopAsync(string name)
        {
            await StopAgreeingAsync(name);
            await _world.StopAsync(name);
        }

        private async Task StopAgreeingAsync(string name)
        {
            (CancellationTokenSource end, Task running) = _agreeing[name];
            Cancel(end);
            await running;
            end.Dispose();
        }

        // CancelAsync would leave the simulation, but the analyzer requires it in async methods.
        private static void Cancel(CancellationTokenSource source) => source.Cancel();

        /// <summary>Reads the state that a stopped state machine left on disk.</summary>
        private async Task<(LogIndex Index, string State)> LookAsync(string name)
        {
            await using TestDatabase database = await TestDatabase.OpenAsync(agrees: false, root: CopyOf(name));
            UInt128 digest = await database.DigestAsync();
            string path = Path.Combine(database.Directory, "copy.db");
            Save(path, await database.FileAsync());
            using SqliteConnection connection = SqliteConnection.Open(
                SqliteLibrary.Load(null),
                path,
                OpenFlags.ReadWrite | OpenFlags.NoMutex,
                vfs: null
            );
            IEnumerable<string> own = database
                .OpenedWith.Select(static row =>
                    $"{Convert.ToHexString(row.Key.Span)} {Convert.ToHexString(row.Value!.Value.Span)}"
                )
                .Concat(Own.SelectMany(sql => TableShape.Column(connection, sql)));
            return (
                database.Machine.Durable,
                string.Create(CultureInfo.InvariantCulture, $"{digest:x32}\n{string.Join('\n', own)}")
            );
        }

        // Asynchronous I/O would leave the simulation.
        private static void Save(string path, byte[] bytes) => File.WriteAllBytes(path, bytes);

        private string CopyOf(string name)
        {
            string copy = TestDatabase.NewRoot();
            string source = Path.Combine(_root, name);
            foreach (string file in Directory.GetFiles(source, "*", SearchOption.AllDirectories))
            {
                string target = Path.Combine(copy, Path.GetRelativePath(source, file));
                Directory.CreateDirectory(Path.GetDirectoryName(target)!);
                File.Copy(file, target);
            }

            return copy;
        }
    }
}
