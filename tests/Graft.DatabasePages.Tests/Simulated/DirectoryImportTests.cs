using System.Text;
using Graft.Storage;
using Graft.Swarm;

namespace Graft.DatabasePages.Tests.Simulated;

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

        /// <summary>Imports from the first machine, which loses leadership after a number of log entries.</summary>
        internal async Task<bool> TryImportAsync(int entries)
        {
            PageRun run = await log.BeginRunAsync();
            log.Applying = command => _ = entries-- > 0 ? 0 : throw new RejectedException(RejectReason.NotLeader, "");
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
                log.Applying = null;
            }
        }

        private async Task DropRootAsync()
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
        private const int FileBytes = 32 << 10;

        private readonly FileManifest _manifest = new(new MemoryDisk());

        internal ModelFileSystem Files { get; } = new(clock);

        internal SyncContext Context =>
            new([TreePath.Of("r")], Files, log.Machine.Tree, _manifest, static (_, _) => false, clock);

        public void Dispose() => _manifest.Dispose();

        /// <summary>Imports the root if necessary, and makes the local files equal to the tree.</summary>
        internal async Task StartAsync()
        {
            if (!TreeMirror.IsComplete(log.Machine.Tree, Context.Roots[0]))
            {
                await DirectoryImport.RunAsync(Context, await log.BeginRunAsync(), [], CancellationToken.None);
            }

            new TreeMirror(Context).CompareAll(CancellationToken.None);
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
    }
}
