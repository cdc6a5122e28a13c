using System.Diagnostics;
using System.Text.Json;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Every export of a generated table imports back unchanged into the same schema.</summary>
[Trait("Tier", "All")]
public sealed class RoundTripTests(ImportServer server) : IClassFixture<ImportServer>
{
    private const string Select = "SELECT * FROM t";
    private const string Lossless = "/db/query?q=SELECT+*+FROM+t&level=linearizable&typing=lossless";

    public static TheoryData<ulong> Seeds => TestTier.Seeds(quick: 3, all: 24, soak: 120);

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task CSV_keeps_the_values_of_the_declared_type(ulong seed)
    {
        await FillAsync(seed, isMixed: false);

        await ImportAsync("t.csv", await QueryAsync("--csv"));
        await ImportAsync("t.csv", await QueryAsync("--csv", "--no-header"), "--no-header");
        await ImportAsync(
            "t.csv",
            await server.ShellAsync($".mode csv\n.separator ;\n{Select};"),
            "--decimal",
            "point"
        );
        await ImportAsync("t.tsv", await server.ShellAsync($".mode csv\n.separator \"\\t\"\n{Select};"));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task JSON_keeps_all_values(ulong seed)
    {
        await FillAsync(seed, isMixed: true);

        await ImportAsync("t.jsonl", await QueryAsync("-o", "jsonl"));
        await ImportAsync("t.json", await QueryAsync("--json"));
        await ImportAsync("t.json", await server.ShellAsync($".mode json\n{Select};"));
        await ImportAsync("t.json", await server.GetAsync(Lossless));
        await ImportAsync("t.json", await server.GetAsync($"{Lossless}&associative&pretty"));
        await ImportAsync("t.ndjson", await server.GetAsync($"{Lossless}&format=ndjson"));
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task SQL_keeps_all_values(ulong seed)
    {
        await FillAsync(seed, isMixed: true);
        string dump = $"DROP TABLE t;\n{(await server.RunAsync(0, "dump")).Out}";
        string backup = $"DROP TABLE t;\n{await server.GetAsync("/db/backup?fmt=sql")}";

        await ImportAsync("t.sql", await server.ShellAsync($".mode insert\n{Select};"));
        await ImportAsync("t.sql", dump);
        await AssertRefillsAsync(() => server.ShellAsync(dump));
        await AssertRefillsAsync(() => server.PostAsync("/db/load", backup, "text/plain"));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    public async Task The_downloads_of_the_console_keep_their_values(ulong seed, bool isMixed)
    {
        await FillAsync(seed, isMixed);

        await ImportDownloadsAsync(isMixed);
    }

    private async Task ImportDownloadsAsync(bool isMixed)
    {
        Prerequisite.RequireProgram("node");
        var start = new ProcessStartInfo(
            "node",
            [
                Path.Join(SourceTree.Root, "tests", "cli", "Graft.Cli.Tests", "Imports", "downloads.mjs"),
                await server.SaveAsync("rows.json", await server.GetAsync(Lossless)),
                await server.SaveAsync("schema.json", await server.GetAsync("/api/v1/schema")),
            ]
        )
        {
            RedirectStandardOutput = true,
            UseShellExecute = false,
        };

        using Process node = Process.Start(start)!;
        using JsonDocument files = await JsonDocument.ParseAsync(
            node.StandardOutput.BaseStream,
            cancellationToken: TestContext.Current.CancellationToken
        );

        await ImportAsync("t.json", Download("json"));
        await ImportAsync("t.sql", Download("sql"));
        if (!isMixed)
        {
            await ImportAsync("t.csv", Download("csv"));
            await AssertRefillsAsync(() => server.PostAsync("/db/execute?typing=lossless", Download("request")));
        }

        string Download(string name) => files.RootElement.GetProperty(name).ToString();
    }

    [Fact]
    public async Task Text_that_looks_like_a_value_of_PostgreSQL_stays_text()
    {
        await server.WriteAsync(
            "DROP TABLE IF EXISTS t; CREATE TABLE t(a BLOB, b REAL, c INT); "
                + @"INSERT INTO t VALUES ('\x00', 'Infinity', 'NaN')"
        );

        await ImportAsync("t.jsonl", await QueryAsync("-o", "jsonl"));
        await ImportAsync("t.json", await QueryAsync("--json"));
        await ImportAsync("t.json", await server.GetAsync(Lossless));
        await ImportAsync("t.json", await server.GetAsync($"{Lossless}&associative"));
        await ImportAsync("t.ndjson", await server.GetAsync($"{Lossless}&format=ndjson"));
        await ImportDownloadsAsync(isMixed: true);
    }

    [Fact]
    public async Task An_empty_table_stays_empty()
    {
        await server.WriteAsync("DROP TABLE IF EXISTS t; CREATE TABLE t(a, b)");

        await ImportAsync("t.jsonl", await QueryAsync("-o", "jsonl"));
        await ImportAsync("t.sql", await server.ShellAsync($".mode insert\n{Select};"));
        await ImportAsync("t.json", await server.GetAsync(Lossless));
        await ImportAsync("t.json", await server.GetAsync($"{Lossless}&associative"));
        await ImportAsync("t.ndjson", await server.GetAsync($"{Lossless}&format=ndjson"));
        await ImportAsync("t.csv", await QueryAsync("--csv", "--no-header"), "--no-header");
        await ImportAsync("t.csv", await QueryAsync("--csv"));
        await ImportAsync("t.json", await QueryAsync("--json"));
        await ImportAsync("t.json", await server.ShellAsync($".mode json\n{Select};"));
    }

    private Task<string> FillAsync(ulong seed, bool isMixed) =>
        server.PostAsync("/db/execute?transaction", GeneratedTable.Draw((int)seed, isMixed));

    private async Task<string> QueryAsync(params string[] flags) =>
        (await server.RunAsync(0, ["query", Select, .. flags])).Out;

    // Only CSV has no escape for a NUL, which an import accepts if the encoding is named.
    private Task ImportAsync(string name, string export, params string[] flags)
    {
        string[] encoding = name is "t.csv" or "t.tsv" ? ["--encoding", "utf-8"] : [];
        return AssertRefillsAsync(async () =>
            await server.RunAsync(0, ["import", await server.SaveAsync(name, export), .. flags, .. encoding])
        );
    }

    private async Task AssertRefillsAsync(Func<Task> load)
    {
        string expected = await server.GetAsync(Lossless);
        await server.WriteAsync("DELETE FROM t");

        await load();

        Assert.Equal(expected, await server.GetAsync(Lossless));
    }
}
