using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Graft.Archive;
using Graft.Consensus;

namespace Graft.Server.Tests;

[Trait("Tier", "All")]
public sealed class ArchiveSearchApiTests : IDisposable
{
    private const string Search = "/api/v1/archive/search";
    private const string Plan = "/api/v1/archive/undo-plan";

    private readonly string _directory = Directory.CreateTempSubdirectory("graft-search-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_write_is_found_and_its_undo_is_previewed_without_changes()
    {
        string archive = Directory.CreateDirectory(Path.Join(_directory, "it's here")).FullName;
        string data = Path.Join(_directory, "node");
        ServerOptions? options = null;
        await using SqliteServer node = await SqliteServer.StartAsync(directory: data, configure: each =>
            options = each
        );
        HttpCaller client = node.Client;
        await client.PostAsync("/db/execute", """["CREATE TABLE t(a)", "INSERT INTO t VALUES ('ann'), ('bob')"]""");
        await client.PostAsync("/db/execute", """[["DELETE FROM t WHERE a = ?", "bob"]]""");

        // This table hides the unqualified pragma function that returns the database size.
        Assert.DoesNotContain(
            "error",
            await client.PostAsync("/db/execute", """["CREATE TABLE pragma_page_count(x)"]"""),
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "400 this node has no archive",
            await client.PostAsync(Search, """{"text":""}"""),
            StringComparison.Ordinal
        );
        await ArchiveAsync(node, archive);
        options!.Archive = archive;

        JsonNode found = Parse(await client.PostAsync(Search, """{"text":"BOB"}"""));
        long entry = (long)found["writes"]![0]!["entry"]!;
        JsonNode plan = Parse(await client.PostAsync(Plan, $$"""{"entry":{{entry}}}"""));
        string beyond = await client.PostAsync(Plan, """{"entry":9999}""");

        Assert.Equal((2, true), ((int)found["count"]!, (bool)found["complete"]!));
        Assert.Equal("DELETE FROM t WHERE a = ? ['bob']", (string?)plan["statement"]);
        Assert.Equal(1, (int)Assert.Single(plan["tables"]!.AsArray())!["inserted"]!);
        Assert.Equal(
            $"graft archive undo '{_directory}/it'\\''s here' {entry} -c '{node.Server.Address}'",
            (string?)plan["command"]
        );
        Assert.StartsWith("422 ", beyond, StringComparison.Ordinal);
        Assert.StartsWith("400 ", await client.PostAsync(Plan, """{"entry":0}"""), StringComparison.Ordinal);
        Assert.StartsWith(
            "400 ",
            await client.PostAsync(Search, """{"text":"","since":1}"""),
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "[[1]]}]}",
            await client.GetAsync("/db/query?q=SELECT+count(*)+FROM+t"),
            StringComparison.Ordinal
        );
        Assert.Empty(Directory.GetFileSystemEntries(Path.Join(data, "uploads")));
    }

    [Fact]
    public async Task A_search_excludes_others_until_its_client_disconnects()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        string credentials = Path.Join(_directory, "credentials");
        await File.WriteAllTextAsync(credentials, "aws_access_key_id=a\naws_secret_access_key=b\n", Token);
        ServerOptions? options = null;
        await using SqliteServer node = await SqliteServer.StartAsync(configure: each => options = each);
        options!.Archive = $"s3://acme?region=x&endpoint=http://{silent.LocalEndpoint}&credentials={credentials}";
        using var http = new HttpClient();
        using var body = new StringContent("""{"text":""}""");
        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(Token);

        Task first = http.PostAsync(new Uri($"http://{node.Server.Address}{Search}"), body, leaving.Token);
        using Socket listing = await silent.AcceptSocketAsync(Token);
        string second = await node.Client.PostAsync(Plan, """{"entry":1}""");
        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        string third;
        do
        {
            third = await node.Client.PostAsync($"{Search}?timeout=1ms", """{"text":""}""");
        } while (third.StartsWith("409 ", StringComparison.Ordinal));

        Assert.StartsWith("409 ", second, StringComparison.Ordinal);
        Assert.StartsWith("504 ", third, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Scratch_space_is_refused_or_withdrawn_when_the_disk_is_nearly_full()
    {
        string path = Path.Join(_directory, "scratch");
        long free = ScratchSpace.ReservedBytes + 100;
        var time = new ManualTimer();

        RequestRefusedException refused = Assert.Throws<RequestRefusedException>(() =>
            new ScratchSpace(path, 101, () => free, time)
        );
        using (var scratch = new ScratchSpace(path, 100, () => free, time))
        {
            await File.WriteAllTextAsync(scratch.PathOf("file"), "", Token);
            time.Fire();
            Assert.False(scratch.Exhausted.IsCancellationRequested);
            free -= 101;
            time.Fire();
            Assert.True(scratch.Exhausted.IsCancellationRequested);
        }

        Assert.Equal(507, refused.Status);
        Assert.False(Directory.Exists(path));
    }

    private static JsonNode Parse(string response)
    {
        Assert.True(response.StartsWith("200 ", StringComparison.Ordinal), response);
        return JsonNode.Parse(response[4..])!;
    }

    // Archives the log directly, because the archiver uploads only once a second.
    private static async Task ArchiveAsync(SqliteServer node, string archive)
    {
        GraftGroup group = node.Server.Node.Group();
        EntryPage page = await group.ReadEntriesAsync(new LogIndex(1), cancellation: Token);
        (LogName name, ReadOnlyMemory<byte> content) = LogObjectWriter.Seal(
            node.Server.Node.Cluster,
            ArchiveKeys.None,
            new LogPart(group.Id, Epoch.First, default, page.Entries)
        );
        using var store = new FolderStore(archive, TimeProvider.System);
        await store.PutAsync(name.ToString(), content, Token);
    }

    private sealed class ManualTimer : TimeProvider
    {
        internal Action Fire { get; private set; } = static () => { };

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Fire = () => callback(state);
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
