using Graft.Archive;
using Graft.Consensus;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Storage;
using Graft.Testing;
using LogObjectWriter = Graft.Archive.LogObjectWriter;

namespace Graft.Cli.Tests;

/// <summary>A database node, and an archive folder that the test fills from the node's log.</summary>
internal sealed class ArchivedServer : IAsyncDisposable
{
    private readonly string _directory;
    private readonly FolderStore _store;
    private readonly ServerOptions _options;
    private EntryMark _before;

    private ArchivedServer(string directory, ServerOptions options, GraftServer server)
    {
        (_directory, _options, Server) = (directory, options, server);
        _store = new FolderStore(Directory.CreateDirectory(Archive).FullName, TimeProvider.System);
    }

    internal GraftServer Server { get; private set; }

    /// <summary>The archive folder.</summary>
    internal string Archive => PathOf("archive");

    internal string Peer => Server.Address.ToString();

    internal ClusterId Cluster => Server.Node.Cluster;

    /// <summary>The last entry that was archived.</summary>
    internal LogIndex Last { get; private set; }

    /// <summary>The time of the last write that was archived.</summary>
    internal DateTimeOffset Time { get; private set; }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private GraftGroup Group => Server.Node.Group();

    /// <param name="library">The node's SQLite library, or null for the bundled one.</param>
    /// <param name="compareInterval">How often the node records a digest of its state, or null for never.</param>
    /// <param name="isArchiving">Whether the node itself fills the archive.</param>
    /// <param name="replication">The mode. A database with statements is converted only on request.</param>
    /// <param name="extensions">The extensions that the node loads.</param>
    /// <param name="rules">The node's newest SQL rule set, or null for that of this release.</param>
    internal static async Task<ArchivedServer> StartAsync(
        string? library = null,
        TimeSpan? compareInterval = null,
        bool isArchiving = false,
        ReplicationMode replication = ReplicationMode.Effects,
        SqliteExtension[]? extensions = null,
        SqlRules? rules = null
    )
    {
        string directory = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        var options = new ServerOptions
        {
            DataDirectory = Path.Combine(directory, "node"),
            Listen = new NodeAddress("127.0.0.1", 0),
            Found = true,
            Archive = isArchiving ? Directory.CreateDirectory(Path.Combine(directory, "archive")).FullName : null,
            SqliteLibrary = library,
            SqlRules = rules ?? RuleSets.Newest,
            StatementRules = replication == ReplicationMode.Statements ? RuleSets.Seventh : null,
            HoldsConversion = true,
            ConfigureNode = node =>
            {
                (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20);
                node.CompareInterval = compareInterval ?? TimeSpan.Zero;
            },
        };
        Array.ForEach(extensions ?? [], options.Extensions.Add);
        return new ArchivedServer(directory, options, await GraftServer.StartAsync(options, Token));
    }

    public async ValueTask DisposeAsync()
    {
        _store.Dispose();
        await Server.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    internal string PathOf(string name) => Path.Combine(_directory, name);

    /// <summary>Stops the node, passes its data directory to an action, and starts the node again.</summary>
    internal async Task RestartAsync(Action<string> whileStopped)
    {
        await Server.DisposeAsync();
        whileStopped(PathOf("node"));
        Server = await GraftServer.StartAsync(_options, Token);
    }

    internal Task RestartWithoutExtensionsAsync() => RestartAsync(_ => _options.Extensions.Clear());

    /// <summary>Executes a write and returns its log index.</summary>
    internal async Task<ulong> WriteAsync(string sql)
    {
        TestTerminal written = await new TestTerminal().ExpectAsync(0, "command", sql, "--json", "-c", Peer);
        using var said = System.Text.Json.JsonDocument.Parse(written.Out);
        return said.RootElement.GetProperty("index").GetUInt64();
    }

    /// <summary>Returns a query's output as CSV without a header.</summary>
    internal async Task<string> ReadAsync(string sql)
    {
        TestTerminal read = await new TestTerminal().ExpectAsync(0, "query", sql, "--csv", "--no-header", "-c", Peer);
        return read.Out.ReplaceLineEndings(" ").Trim();
    }

    /// <summary>Waits until the node has reported a state that includes a write.</summary>
    internal async Task AwaitReportAsync(ulong write)
    {
        var index = new LogIndex(write);
        await Poll.UntilAsync(async () =>
            (await Group.ReadEntriesAsync(index, cancellation: Token)).Entries.Any(entry =>
                StateReport.Read(entry)?.About >= index
            )
        );
    }

    /// <summary>Seals all new log entries into one segment.</summary>
    /// <param name="isKept">Whether to store the segment in the archive.</param>
    internal async Task SealAsync(bool isKept = true)
    {
        var entries = new List<StoredEntry>();
        while (true)
        {
            LogIndex next = Last.Next + (ulong)entries.Count;
            EntryPage page = await Group.ReadEntriesAsync(next, cancellation: Token);
            entries.AddRange(page.Entries);
            if (page.Entries.Count == 0 || page.Entries[^1].Id.Index == page.Committed)
            {
                break;
            }
        }

        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(
            Cluster,
            ArchiveKeys.None,
            new LogPart(GraftNode.DefaultGroup, Epoch.First, _before, entries)
        );
        (Last, _before, Time) = (name.Last, EntryMark.Of(entries[^1]), name.Time);
        if (isKept)
        {
            await _store.PutAsync(name.ToString(), content, Token);
        }
    }

    /// <summary>Archives a heartbeat that is dated some time after the last sealed write.</summary>
    internal async Task KeepHeartbeatAsync(TimeSpan later)
    {
        var name = new HeartbeatName(Cluster, GraftNode.DefaultGroup, Epoch.First, Time + later, Last);
        using var writer = new ObjectWriter(name, ArchiveKeys.None);
        await _store.PutAsync(name.ToString(), writer.Complete(), Token);
    }

    /// <summary>Archives a corrupt tail that is dated some time after the last sealed write.</summary>
    internal Task KeepCorruptTailAsync(TimeSpan later) =>
        _store.PutAsync($"{new TailName(Cluster, Time + later, new(1), 1)}", new byte[1], Token);

    /// <summary>Takes a snapshot of the sealed state, and archives it as a base backup.</summary>
    /// <returns>The last entry in the snapshot.</returns>
    internal async Task<LogIndex> KeepBaseAsync(Epoch? epoch = null)
    {
        EntryId last = await Group.TakeSnapshotAsync();
        string folder = PathOf($"node/snapshots/{GraftNode.DefaultGroup.Value:x16}");
        using SnapshotReader snapshot = SnapshotTools.Open(
            new FileDisk(folder),
            $"{last.Index.Value:x16}-{last.Term.Value:x16}.snap"
        );
        var name = BaseName.Create(Cluster, GraftNode.DefaultGroup, epoch ?? Epoch.First, last, Time);
        var upload = new BaseUpload(_store, name, ArchiveKeys.None, snapshot);
        while (!upload.IsComplete)
        {
            await upload.SendNextAsync(Token);
        }

        return last.Index;
    }
}
