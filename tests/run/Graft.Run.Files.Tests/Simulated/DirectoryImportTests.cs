using System.Text;
using Graft.Storage;
using Graft.Swarm;

namespace Graft.Run.Files.Tests.Simulated;

/// <summary>Imports that fail on one machine, and are then repeated there or on another machine.</summary>
public sealed class DirectoryImportTests
{
    private const string Header = "SQLite format 3\0";

    // The files before the root is dropped and when it is added again, in the form name=version.
    public static TheoryData<string, string> Changes =>
        new()
        {
            { "", "db=2 db-wal=2 upload=2" },
            { "db=1", "db=2 upload=2" },
            { "db=1", "db=2 db-wal=2 upload=2" },
            { "db=1", "db=2 db-journal=2 upload=2" },
            { "db=1 db-wal=1", "db=2 db-wal=2 upload=2" },
            { "db=1 db-wal=1", "db=1 db-wal=2 upload=2" },
            { "db=1 db-wal=1", "db=2 upload=2" },
            { "db=1 db-journal=1", "db=2 db-wal=2 upload=2" },
        };

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Changes))]
    public async Task Another_machine_gets_one_version_of_a_database_wherever_an_import_ends(string old, string changed)
    {
        HashSet<string> results = [];
        for ((int entries, bool isComplete) = (0, false); !isComplete; entries++)
        {
            await using Cluster cluster = await Cluster.DropAsync(old, changed);
            isComplete = await cluster.TryImportAsync(entries);

            await cluster.Second.StartAsync();
            await cluster.First.StartAsync();

            results.Add(cluster.Second.Describe());
            Assert.Subset(cluster.First.ListSurvivors(), changed.Split(' ').ToHashSet());
        }

        // An upload may arrive before the database that refers to it, but not afterwards.
        Assert.Equal([old, changed], results.Except([$"{old} upload=2".Trim()]));
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Changes))]
    public async Task The_same_machine_completes_its_import_wherever_it_ended(string old, string changed)
    {
        for ((int entries, bool isComplete) = (0, false); !isComplete; entries++)
        {
            await using Cluster cluster = await Cluster.DropAsync(old, changed);
            isComplete = await cluster.TryImportAsync(entries);

            await cluster.First.StartAsync();
            await cluster.Second.StartAsync();

            Assert.Equal((changed, changed), (cluster.First.Describe(), cluster.Second.Describe()));
            Assert.Empty(cluster.First.Files.Aside);
        }
    }

    [Theory]
    [InlineData("db", "db=2 db-wal=2")]
    [InlineData("db", "db=2")]
    [InlineData("db-wal", "db=2 db-wal=2")]
    [InlineData("upload", "db=2 db-wal=2 upload=2")]
    public async Task An_unreadable_file_leaves_the_replicated_database_unchanged(string unreadable, string changed)
    {
        await using Cluster cluster = await Cluster.DropAsync("db=1 db-wal=1", changed);
        cluster.First.Files.Opening = path => _ = path == $"r/{unreadable}" ? throw new IOException("Denied.") : 0;

        await Assert.ThrowsAsync<IOException>(cluster.First.StartAsync);
        await cluster.Second.StartAsync();

        Assert.Equal("db=1 db-wal=1", cluster.Second.Describe());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_files_of_an_abandoned_import_survive_another_machines_import(bool isDropped)
    {
        const string Files = "a=2 b=2 c=2";
        for (int entries = 0; ; entries++)
        {
            await using Cluster cluster = await (isDropped ? Cluster.DropAsync("a=1", Files) : Cluster.OpenAsync());
            cluster.First.Replace(Files);
            cluster.Second.Replace("a=3 b=3");
            if (await cluster.TryImportAsync(entries))
            {
                Assert.True(entries > 3, "Each file must take at least one log entry.");
                return;
            }

            await cluster.Second.StartAsync();
            await cluster.First.StartAsync();

            Assert.Subset(cluster.First.ListSurvivors(), Files.Split(' ').ToHashSet());
        }
    }

    [Theory]
    [Trait("Tier", "All")]
    [MemberData(nameof(Changes))]
    public async Task An_import_without_watches_is_safe_after_any_unacknowledged_entry(string old, string changed)
    {
        for ((int entries, bool isComplete) = (0, false); !isComplete; entries++)
        {
            await using Cluster cluster = await Cluster.DropAsync(old, changed);
            ModelFileSystem files = cluster.First.Files;
            files.WatchLimit = 0;

            // The new name forces a second pass.
            cluster.AfterFirstFile(() => files.Add(files.Root, "empty", LocalKind.File));
            isComplete = await cluster.TryImportAsync(entries, appliesLast: true);
            await cluster.Second.StartAsync();
            await cluster.First.StartAsync();

            string[] allowed = isComplete ? [changed] : [old, $"{old} upload=2".Trim(), changed];
            Assert.Contains(cluster.Second.Describe(), allowed);
            Assert.Subset(cluster.First.ListSurvivors(), changed.Split(' ').ToHashSet());
        }
    }

    [Theory]
    [InlineData("db=2", "db=3")]
    [InlineData("db=2", "db=2 db-journal=3")]
    [InlineData("db=2 db-wal=2", "db=3 db-wal=3")]
    [InlineData("db=2 db-wal=2", "db=3")]
    public async Task A_database_that_changes_during_the_import_is_not_published(string before, string after)
    {
        await using Cluster cluster = await Cluster.DropAsync("db=1 db-wal=1", before);
        cluster.AfterFirstFile(() => cluster.First.Replace(after));

        IOException failure = await Assert.ThrowsAsync<IOException>(cluster.First.StartAsync);
        await cluster.Second.StartAsync();

        Assert.StartsWith("Could not import r/db, because another process", failure.Message, StringComparison.Ordinal);
        Assert.Equal(("db=1 db-wal=1", after), (cluster.Second.Describe(), cluster.First.Describe()));
    }

    [Fact]
    public async Task A_first_import_is_repeated_if_a_checkpoint_follows_the_copy_of_the_main_file()
    {
        await using Cluster cluster = await Cluster.OpenAsync();
        cluster.First.Replace("db=1 db-wal=1");
        cluster.AfterFirstFile(() => cluster.First.Replace("db=2 db-wal=2"));

        await Assert.ThrowsAsync<IOException>(cluster.First.StartAsync);
        await cluster.First.StartAsync();
        await cluster.Second.StartAsync();

        Assert.Equal("db=2 db-wal=2", cluster.Second.Describe());
        Assert.Empty(cluster.First.Files.Aside);
    }

    [Fact]
    public async Task An_outdated_copy_is_still_recognized_after_runs_with_only_another_root()
    {
        await using Cluster cluster = await Cluster.DropAsync("a=1 b=1", "a=2 b=1");
        await cluster.First.StartAsync();
        await cluster.DropRootAsync();
        await cluster.First.StartOtherRootAsync();
        await cluster.Second.StartOtherRootAsync();
        cluster.Second.Replace("a=1 b=3");

        await cluster.Second.StartAsync();
        await cluster.First.StartAsync();

        Assert.Equal(("a=2 b=3", "a=2 b=3"), (cluster.First.Describe(), cluster.Second.Describe()));
        Assert.Empty(cluster.First.Files.Aside.Concat(cluster.Second.Files.Aside));
    }

    private sealed class Cluster(LocalPageLog log, ModelClock clock) : IAsyncDisposable
    {
        internal Machine First { get; } = new(log, clock);

        internal Machine Second { get; } = new(log, clock);

        internal static async Task<Cluster> OpenAsync()
        {
            var clock = new ModelClock();
            LocalPageLog log = await LocalPageLog.OpenAsync(clock);
            log.CommandBytesMax = 24 << 10;
            return new Cluster(log, clock);
        }

        /// <summary>Replicates files to both machines, drops the root, and changes the first machine's files.</summary>
        internal static async Task<Cluster> DropAsync(string old, string changed)
        {
            Cluster cluster = await OpenAsync();
            cluster.First.Replace(old);
            await cluster.First.StartAsync();
            await cluster.Second.StartAsync();
            await cluster.DropRootAsync();
            cluster.First.Replace(changed);
            return cluster;
        }

        public ValueTask DisposeAsync()
        {
            First.Dispose();
            Second.Dispose();
            return log.DisposeAsync();
        }

        /// <summary>Runs an action once, at the next log entry after the first machine has read a whole file.</summary>
        internal void AfterFirstFile(Action action)
        {
            long readBytes = First.Files.ReadBytes + Machine.FileBytes;
            log.Applied = () =>
            {
                if (First.Files.ReadBytes >= readBytes)
                {
                    log.Applied = null;
                    action();
                }
            };
        }

        /// <summary>Imports from the first machine, which loses leadership after a number of log entries.</summary>
        internal async Task<bool> TryImportAsync(int entries, bool appliesLast = false)
        {
            PageRun run = await log.BeginRunAsync();
            log.Applying = _ =>
            {
                if (--entries == -1 && appliesLast)
                {
                    log.Applied = static () => throw new RejectedException(RejectReason.NotLeader, "");
                }
                else if (entries < 0)
                {
                    throw new RejectedException(RejectReason.NotLeader, "");
                }
            };
            try
            {
                await DirectoryImport.RunAsync(First.Context, run, [], CancellationToken.None);
                return true;
            }
            catch (IOException) when (entries < 0)
            {
                return false;
            }
            finally
            {
                (log.Applying, log.Applied) = (null, null);
            }
        }

        internal async Task DropRootAsync()
        {
            PageRun run = await log.BeginRunAsync();
            TreeBatch batch = run.NewBatch();
            batch.TryAddDropped(First.Context.Roots[0], First.Files.Root.Attributes);
            Assert.Equal(PageOutcome.Done, (await run.SendAsync(batch)).Outcome);
        }
    }

    private sealed class Machine(LocalPageLog log, ModelClock clock) : IDisposable
    {
        // Each file needs more than one log entry.
        internal const int FileBytes = 32 << 10;

        private readonly FileManifest _manifest = new(new MemoryDisk());

        internal ModelFileSystem Files { get; } = new(clock);

        internal SyncContext Context =>
            new([TreePath.Of("r")], Files, log.Machine.Tree, _manifest, static (_, _) => false, clock);

        public void Dispose() => _manifest.Dispose();

        /// <summary>Imports the root if necessary, and makes the local files equal to the tree.</summary>
        internal Task StartAsync() => StartAsync(Context);

        /// <summary>Starts with an empty directory of another name instead.</summary>
        internal async Task StartOtherRootAsync()
        {
            SyncContext other = Context with { Roots = [TreePath.Of("other")], Local = new ModelFileSystem(clock) };
            await StartAsync(other);
        }

        internal void Replace(string files)
        {
            clock.Advance(TimeSpan.FromMinutes(1));
            string[] wanted = files.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            foreach (string file in wanted.Except(Describe().Split(' ')))
            {
                string name = file[..^2];
                Files.Write(
                    Files.Find($"r/{name}") ?? Files.Add(Files.Root, name, LocalKind.File),
                    Encoding.ASCII.GetBytes((name == "db" ? Header : "").PadRight(FileBytes, file[^1]))
                );
            }

            Array.ForEach([.. Files.Root.Children.Values.Where(file => !wanted.Contains(Label(file)))], Files.Delete);
            clock.Advance(TimeSpan.FromMinutes(1));
        }

        // SQLite ignores an empty WAL or journal.
        internal string Describe() =>
            string.Join(' ', Files.Root.Children.Values.Where(static file => file.Data.Length > 0).Select(Label));

        /// <summary>Lists the files in the directory and those that were moved aside.</summary>
        internal HashSet<string> ListSurvivors() =>
            [.. Describe().Split(' '), .. Files.Aside.Select(static each => Label(each.File))];

        private static string Label(ModelInode file) => $"{file.Name}={(char)file.Data[^1]}";

        private async Task StartAsync(SyncContext context)
        {
            if (!TreeMirror.IsComplete(log.Machine.Tree, context.Roots[0]))
            {
                await DirectoryImport.RunAsync(context, await log.BeginRunAsync(), [], CancellationToken.None);
            }

            new TreeMirror(context).CompareAll(CancellationToken.None);
        }
    }
}
