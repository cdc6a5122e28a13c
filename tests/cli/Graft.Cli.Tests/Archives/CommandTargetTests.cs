using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Graft.Archive;
using Graft.Network;
using Graft.Server;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Records what a command acts on, for each combination of a cluster, a source and a selector.</summary>
/// <remarks>Regenerate the table with <c>GRAFT_REWRITE=1</c>, then review the diff.</remarks>
[Trait("Tier", "All")]
public sealed partial class CommandTargetTests : IDisposable
{
    private const string Table = "CREATE TABLE t(n); INSERT INTO t VALUES (1), (2);";

    private static readonly string[] Sources =
    [
        "file.db",
        "dump.sql",
        "missing.db",
        "state.backup",
        "sql-backup",
        "run-backup",
        "sql-archive",
        "run-archive",
    ];

    private static readonly string[] Selectors =
    [
        "",
        "--database default",
        "--database shop",
        "--database app.db",
        "--all",
        "--database shop --as copy",
        "--files data",
        "--to NEW",
        "--all --to NEW",
        "--allow-older",
    ];

    // The other fields depend on timing, or belong to the tests of the metadata.
    private static readonly string[] Fields =
    [
        "kind",
        "message",
        "database",
        "file",
        "directory",
        "tables",
        "rows",
        "files",
        "replaced",
        "replacedTables",
        "safetyCopy",
    ];

    private readonly ScratchDirectory _scratch = new();
    private readonly List<string> _lines = [];
    private int _paths;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _scratch.Dispose();

    [Fact]
    public async Task Each_source_and_selector_has_the_recorded_outcome()
    {
        Prerequisite.RequireLinuxX64();
        await using GraftServer sql = await StartSqlAsync();
        await using ApplicationServer application = await StartApplicationAsync();
        DatabaseFile.Make(_scratch.PathOf("file.db"), Table);
        await File.WriteAllTextAsync(_scratch.PathOf("dump.sql"), Table, Token);
        File.Copy(Path.Join(SourceTree.Root, "tests/Releases/0.5.0/counter.backup"), _scratch.PathOf("state.backup"));

        await RecordAllAsync("graft start", sql.Address);
        await RecordAllAsync("graft run", application.Server.Address);

        string path = Path.Join(SourceTree.Root, "tests/cli/Graft.Cli.Tests/Archives/command-targets.txt");
        if (Environment.GetEnvironmentVariable("GRAFT_REWRITE") == "1")
        {
            await File.WriteAllLinesAsync(path, _lines, Token);
        }

        Assert.Equal(await File.ReadAllTextAsync(path, Token), string.Join('\n', _lines) + "\n");
    }

    private static string Summarize(string output)
    {
        IEnumerable<string> documents = output
            .Split('\n')
            .Where(static line => line.StartsWith('{'))
            .Select(static line => JsonNode.Parse(line)!)
            .Select(static document => document["error"] as JsonObject ?? document)
            .Select(static document =>
                string.Join(
                    ' ',
                    from name in Fields
                    where document[name] is not null
                    let value = document[name]!
                    select $"{name}={(value.GetValueKind() == JsonValueKind.String ? value : value.ToJsonString())}"
                )
            );
        return string.Join("; ", documents);
    }

    [GeneratedRegex(@"(?<=new-|before-|127\.0\.0\.1:)\d+|(?<=cluster )[0-9a-f]{4,}\b", RegexOptions.None, 1000)]
    private static partial Regex Volatile();

    private async Task RecordAllAsync(string cluster, NodeAddress address)
    {
        _lines.Add($"# {cluster}");
        foreach (string selector in Selectors.Take(4))
        {
            await RecordAsync(address, $"query VALUES(1) {selector}");
            await RecordAsync(address, $"dump {selector}");
            await RecordAsync(address, $"backup NEW {selector}");
            await RecordAsync(address, $"backup NEW --all {selector}");
        }

        foreach (string source in Sources)
        {
            foreach (string selector in Selectors)
            {
                string restore = $"restore {source} {selector}";
                bool isPlanned = await RecordAsync(address, $"{restore} --dry-run");
                if (isPlanned || selector.Contains("--to", StringComparison.Ordinal))
                {
                    _ =
                        await RecordAsync(address, restore)
                        || await RecordAsync(address, $"{restore} --yes --safety-copy NEW");
                }
            }
        }
    }

    private async Task<bool> RecordAsync(NodeAddress address, string command)
    {
        string[] words = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        IEnumerable<string> typed = words.Select(word =>
            word == "NEW" ? _scratch.PathOf($"new-{_paths++}")
            : Sources.Contains(word, StringComparer.Ordinal) ? _scratch.PathOf(word)
            : word
        );
        var terminal = new TestTerminal();
        int code = await GraftProgram.RunAsync([.. typed, "--json", "-c", $"{address}"], terminal.ForRealCluster);
        string result = Summarize(terminal.Out + terminal.Error)
            .Replace($"{_scratch.PathOf("")}/", "", StringComparison.Ordinal);
        _lines.Add($"{string.Join(' ', words)} => {code} {Volatile().Replace(result, "N")}".TrimEnd());
        return code == 0;
    }

    private async Task<GraftServer> StartSqlAsync()
    {
        string live = _scratch.CreateDirectory("sql-live");
        GraftServer server = await GraftServer.StartAsync(
            new ServerOptions
            {
                DataDirectory = _scratch.PathOf("node"),
                Listen = new NodeAddress("127.0.0.1", 0),
                Found = true,
                Archive = live,
                DefaultTimeout = HangLimit.Duration,
                ConfigureNode = static node => (node.SegmentBytes, node.LogCacheBytes) = (5 << 20, 9 << 20),
            },
            Token
        );
        await RunAsync("database", "create", "shop");
        await RunAsync("command", Table);
        await RunAsync("command", $"{Table} INSERT INTO t VALUES (3)", "--database", "shop");
        await RunAsync("backup", _scratch.PathOf("sql-backup"), "--all");
        await Task.WhenAll(RunAsync("archive", "snapshot"), RunAsync("archive", "snapshot", "--database", "shop"));
        await Poll.UntilAsync(() => Directory.GetFiles(live, "*-created-*", SearchOption.AllDirectories).Length > 0);
        Freeze(live, "sql-archive");
        return server;

        Task RunAsync(params string[] typed) =>
            new TestTerminal().ExpectAsync(0, [.. typed, "-c", $"{server.Address}"]);
    }

    private async Task<ApplicationServer> StartApplicationAsync()
    {
        string live = _scratch.CreateDirectory("run-live");
        ApplicationServer node = await ApplicationServer.StartAsync(
            options => options.Archive = live,
            "app.db",
            "data"
        );
        node.WriteDatabase("in/app.db", Table);
        node.WriteFile("in/data/file", "text");
        await node.RestoreAsync(node.PathOf("in"));
        await node.RunAsync("backup", _scratch.PathOf("run-backup"), "--all");
        await node.RunAsync("archive", "snapshot");
        Freeze(live, "run-archive");
        return node;
    }

    // The restores would otherwise reach the archive at unpredictable times, and change the later rows.
    private void Freeze(string archive, string name)
    {
        // The node locks and renames the files of unfinished objects, which aren't part of the archive.
        IEnumerable<string> objects = Directory
            .GetFiles(archive, "*", SearchOption.AllDirectories)
            .Select(file => Path.GetRelativePath(archive, file))
            .Where(static file => !file.StartsWith(FolderStore.Writing, StringComparison.Ordinal));
        try
        {
            foreach (string file in objects)
            {
                string copy = Path.Join(_scratch.PathOf(name), file);
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(Path.Join(archive, file), copy, overwrite: true);
            }
        }
        catch (FileNotFoundException)
        {
            // The node has deleted an object, so the listing is out of date.
            Freeze(archive, name);
        }
    }
}
