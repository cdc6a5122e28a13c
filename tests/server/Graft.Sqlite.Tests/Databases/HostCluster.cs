using Graft.Consensus;
using Graft.Tests;

namespace Graft.Sqlite.Tests;

/// <summary>Nodes that host named databases, in virtual time and with SQLite's files in a real directory.</summary>
internal sealed class HostCluster(MemoryCluster world, string root)
{
    private readonly Dictionary<string, DatabaseHost> _hosts = new(StringComparer.Ordinal);

    internal MemoryCluster World => world;

    internal Func<SqliteOptions, SqliteOptions> Options { get; set; } = static options => options;

    internal DatabaseHost this[string node] => _hosts[node];

    internal static void Play(Func<HostCluster, Task> story)
    {
        string root = Directory.CreateDirectory(TestDatabase.NewRoot()).FullName;
        try
        {
            MemoryCluster.Play(world => new HostCluster(world, root).RunAsync(story));
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    internal static async Task<SqlFailure?> WriteAsync(SqliteDatabase database, string sql) =>
        (await database.ExecuteAsync(TestDatabase.Request(sql), default, CancellationToken.None)).Answer.FirstFailure;

    internal static async Task<string> ReadAsync(SqliteDatabase database, string sql)
    {
        var query = new SqlQuery([new SqlStatement(sql)]);
        return TestDatabase.Text((await database.QueryAsync(query, default, default, CancellationToken.None)).Answer);
    }

    /// <summary>Starts nodes. The node "a" creates the cluster.</summary>
    internal async Task StartAsync(params string[] nodes)
    {
        foreach (string node in nodes)
        {
            var options = new SqliteOptions
            {
                Directory = Path.Combine(root, node),
                Inline = true,
                Time = world.World.Time,
            };
            _hosts[node] = new DatabaseHost(Options(options));
            _hosts[node].Attach(await world.StartAsync(node, node == "a" ? [] : ["a"]));
        }
    }

    internal async Task StopAsync(string node)
    {
        await _hosts[node].DisposeAsync();
        await world.StopAsync(node);
    }

    internal string DirectoryOf(string node, GroupId id) => Path.Combine(root, node, id.ToString());

    internal Task WaitAsync(int seconds) =>
        Task.Delay(TimeSpan.FromSeconds(seconds), world.World.Time, CancellationToken.None);

    internal async Task<SqliteDatabase> CreateAsync(string name, long maxBytes = 0, Guid request = default)
    {
        DatabaseInfo created = await this["a"]
            .Lifecycle.CreateAsync(name, maxBytes, request, default, CancellationToken.None);
        return this["a"].Find(created.Id)!.Database;
    }

    internal Task<DatabaseInfo> DropAsync(string name, bool force = false) =>
        this["a"].Lifecycle.DropAsync(name, force, TimeSpan.FromSeconds(3), CancellationToken.None);

    internal async Task<HostedDatabase?> ResolveAsync(string node, string name) =>
        await this[node].ResolveAsync(name, default, CancellationToken.None);

    internal string List() =>
        string.Join(", ", this["a"].Lifecycle.List().Skip(1).Select(static each => $"{each.Name} {each.Phase}"));

    private async Task RunAsync(Func<HostCluster, Task> story)
    {
        world.Configure = static (_, options) =>
            (options.CommandBytesMax, options.SegmentBytes, options.LogCacheBytes) = (1 << 20, 5 << 20, 9 << 20);
        world.Around = (node, _) => this[node].Default;
        world.Others = (node, id) => this[node].CreateMachine(id);
        world.ChangeSeams = (node, seams) =>
            seams with
            {
                GroupDeleted = this[node].OnDeleted,
                ListStoredGroups = this[node].ListStored,
            };
        try
        {
            await story(this);
        }
        finally
        {
            foreach (DatabaseHost host in _hosts.Values)
            {
                await host.DisposeAsync();
            }
        }
    }
}
