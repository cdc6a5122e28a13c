using System.Text.Json;
using Graft.Sqlite;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>Tests the commands that read an archive, using an archive written from a real node's log.</summary>
[Trait("Tier", "All")]
public sealed class ArchiveTests
{
    private const string Orders = "CREATE TABLE orders(id INTEGER PRIMARY KEY, buyer TEXT)";

    [Fact]
    public async Task Restore_returns_the_state_before_a_given_entry()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada'), ('bob')");
        await server.SealAsync();
        await server.KeepBaseAsync();
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('cy')");
        ulong mistake = await server.WriteAsync("DELETE FROM orders");
        await server.WriteAsync("INSERT INTO orders(id, buyer) VALUES (9, 'dan')");
        await server.SealAsync();

        string before = server.PathOf("before.db");
        string newest = server.PathOf("newest.db");
        TestTerminal restored = await new TestTerminal().ExpectAsync(
            0,
            "restore",
            server.Archive,
            "--before",
            $"{mistake}",
            "--to",
            before
        );
        await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--to", newest);

        Assert.Equal("ada,bob,cy", Buyers(before));
        Assert.Equal("dan", Buyers(newest));
        Assert.Contains("1 table, 3 rows", restored.Out, StringComparison.Ordinal);
        Assert.Contains($"all writes up to entry {mistake - 1}, ", restored.Out, StringComparison.Ordinal);
        Assert.DoesNotContain(Directory.GetFileSystemEntries(Path.GetDirectoryName(before)!), static path =>
            path.EndsWith(".partial", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Restore_returns_the_state_at_a_given_time()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada')");
        DateTimeOffset before = await SeparateWritesAsync();
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('bob')");
        await server.SealAsync();

        string then = server.PathOf("then.db");
        string later = server.PathOf("later.db");
        await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--at", $"{before:O}", "--to", then);
        TestTerminal beyond = await new TestTerminal().ExpectAsync(
            0,
            "restore",
            server.Archive,
            "--at",
            "0s",
            "--to",
            later
        );

        TestTerminal old = await new TestTerminal().ExpectAsync(
            6,
            "restore",
            server.Archive,
            "--at",
            "2001-01-01",
            "--to",
            server.PathOf("old.db")
        );

        Assert.Equal("ada", Buyers(then));
        Assert.Equal("ada,bob", Buyers(later));
        Assert.Contains("didn't exist yet", old.Error, StringComparison.Ordinal);
        Assert.Contains("the archive ends before the requested time", beyond.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_time_from_JSON_output_restores_the_state_that_it_describes()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync($"{Orders}; INSERT INTO orders(buyer) VALUES ('ada')");
        await SeparateWritesAsync();
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('bob')");
        await SeparateWritesAsync();
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('cy')");
        await server.SealAsync();
        JsonElement write = Assert.Single(await FindAsync(server, "'bob'"));
        TestTerminal listed = await new TestTerminal().ExpectAsync(0, "archive", server.Archive, "--json");
        using var listing = JsonDocument.Parse(listed.Out);
        JsonElement range = listing
            .RootElement.GetProperty("clusters")[0]
            .GetProperty("groups")[0]
            .GetProperty("restorable")[0];

        string found = await RestoreAsync(write, "time");
        string newest = await RestoreAsync(range, "until");
        await RestoreAsync(range, "since");

        Assert.Equal("ada,bob", Buyers(found));
        Assert.Equal("ada,bob,cy", Buyers(newest));

        async Task<string> RestoreAsync(JsonElement printed, string field)
        {
            (string time, string file) = (printed.GetProperty(field).GetString()!, server.PathOf($"{field}.db"));
            await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--at", time, "--to", file);
            return file;
        }
    }

    [Fact]
    public async Task A_gap_is_reported_with_the_nearest_restore_points()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.SealAsync();
        ulong last = server.Last.Value;
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada')");
        ulong lost = await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('bob')");
        await server.SealAsync(isKept: false);
        await server.KeepBaseAsync();
        ulong next = server.Last.Value;
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('cy')");
        await server.SealAsync();
        string file = server.PathOf("lost.db");

        TestTerminal refused = await new TestTerminal().ExpectAsync(
            6,
            "restore",
            server.Archive,
            "--before",
            $"{lost}",
            "--to",
            file
        );
        TestTerminal listed = await UploadWaitClock.NewTerminal().ExpectAsync(8, "archive", server.Archive);
        await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--before", $"{next + 1}", "--to", file);

        Assert.Contains($"the archive is missing entry {last + 1}, ", refused.Talk, StringComparison.Ordinal);
        Assert.Contains($"--before {last + 1} --to FILE", refused.Talk, StringComparison.Ordinal);
        Assert.Contains($"--before {next + 1} --to FILE", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("MISSING", listed.Out, StringComparison.Ordinal);
        Assert.Equal("ada,bob", Buyers(file));
    }

    [Fact]
    public async Task Writes_after_a_gap_are_dropped_only_with_allow_older()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync($"{Orders}; INSERT INTO orders(buyer) VALUES ('ada')");
        await server.SealAsync();
        await server.KeepBaseAsync();
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('bob')");
        await server.SealAsync(isKept: false);
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('cy')");
        await server.SealAsync();
        string[] restore = ["restore", server.Archive, "--to", server.PathOf("older.db")];

        TestTerminal refused = await UploadWaitClock.NewTerminal().ExpectAsync(8, restore);
        TestTerminal older = await UploadWaitClock.NewTerminal().ExpectAsync(0, [.. restore, "--allow-older"]);
        TestTerminal found = await UploadWaitClock
            .NewTerminal()
            .ExpectAsync(8, "archive", "find", server.Archive, "bob");

        Assert.Contains("the log continues in", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("--allow-older", refused.Talk, StringComparison.Ordinal);
        Assert.Contains("restored an older point", older.Talk, StringComparison.Ordinal);
        Assert.Equal("ada", Buyers(restore[^1]));
        Assert.Contains("were not searched", found.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_lost_newest_segment_is_reported_unless_it_arrives_in_time()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.SealAsync();
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada')");
        await server.SealAsync();
        await server.KeepHeartbeatAsync(TimeSpan.Zero);
        string log = Assert.Single(Directory.GetDirectories(server.Archive, "log", SearchOption.AllDirectories));
        string segment = Directory.GetFiles(log).Max(StringComparer.Ordinal)!;
        File.Move(segment, server.PathOf("late"));
        string file = server.PathOf("newest.db");

        TestTerminal listed = await UploadWaitClock.NewTerminal().ExpectAsync(8, "archive", server.Archive);
        await UploadWaitClock
            .NewTerminal(() => File.Move(server.PathOf("late"), segment))
            .ExpectAsync(0, "restore", server.Archive, "--to", file);

        Assert.Contains("The newest writes can't be restored", listed.Out, StringComparison.Ordinal);
        Assert.Equal("ada", Buyers(file));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Listing_and_searching_wait_while_a_backlog_arrives(bool isSearch, bool isOvertaken)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.SealAsync();
        foreach (string buyer in (string[])["ada", "bob", "cy", "dee"])
        {
            await server.WriteAsync($"INSERT INTO orders(buyer) VALUES ('{buyer}')");
            await server.SealAsync();
        }

        if (isOvertaken)
        {
            await server.KeepBaseAsync();
        }

        // Either a snapshot or the last segment has arrived first. The other segments arrive at every third pause.
        string log = Assert.Single(Directory.GetDirectories(server.Archive, "log", SearchOption.AllDirectories));
        var late = new Queue<(string Path, byte[] Content)>(
            Directory
                .GetFiles(log)
                .Order(StringComparer.Ordinal)
                .Skip(1)
                .Take(isOvertaken ? 4 : 3)
                .Select(static path => (path, File.ReadAllBytes(path)))
        );
        late.ToList().ForEach(static segment => File.Delete(segment.Path));
        int pauses = 0;
        TestTerminal terminal = UploadWaitClock.NewTerminal(() =>
        {
            if (++pauses % 3 == 0 && late.TryDequeue(out (string Path, byte[] Content) segment))
            {
                File.WriteAllBytes(segment.Path, segment.Content);
            }
        });

        await terminal.ExpectAsync(
            0,
            isSearch ? ["archive", "find", server.Archive, "cy"] : ["archive", server.Archive]
        );

        Assert.Empty(late);
        Assert.Contains(isSearch ? "INSERT" : "all", terminal.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stray_skip_marker_does_not_make_a_snapshot_unusable()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        ulong write = await server.WriteAsync($"{Orders}; INSERT INTO orders(buyer) VALUES ('ada')");
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('bob')");
        await server.SealAsync(isKept: false);
        await server.KeepBaseAsync();
        string bases = Assert.Single(Directory.GetDirectories(server.Archive, "base", SearchOption.AllDirectories));
        string markers = Directory.CreateDirectory(Path.Join(bases, "..", "skip")).FullName;
        await File.WriteAllBytesAsync(Path.Join(markers, $"{write:x16}"), [1], TestContext.Current.CancellationToken);

        await new TestTerminal().ExpectAsync(0, "restore", server.Archive, "--to", server.PathOf("newest.db"));

        Assert.Equal("ada,bob", Buyers(server.PathOf("newest.db")));
    }

    [Theory]
    [InlineData(-1, 0, "No listed restore point needs")]
    [InlineData(1, 8, "graft archive snapshot")]
    public async Task A_corrupt_tail_is_a_finding_only_if_it_may_be_needed(int hours, int code, string advice)
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.SealAsync();
        await server.KeepCorruptTailAsync(TimeSpan.FromHours(hours));

        TestTerminal listed = await new TestTerminal().ExpectAsync(code, "archive", server.Archive);

        Assert.Contains(advice, listed.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_archive_without_a_restore_point_reports_an_error()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.SealAsync(isKept: false);
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada')");
        await server.SealAsync();

        await new TestTerminal().ExpectAsync(8, "archive", server.Archive);
        TestTerminal refused = await new TestTerminal().ExpectAsync(
            6,
            "restore",
            server.Archive,
            "--to",
            server.PathOf("none.db")
        );

        Assert.Contains("nothing can be restored from the archive", refused.Talk, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_archive_lists_its_cluster_and_restorable_range()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.SealAsync();

        TestTerminal shown = await new TestTerminal().ExpectAsync(0, "archive", server.Archive, "--json");

        using var archive = JsonDocument.Parse(shown.Out);
        JsonElement cluster = Assert.Single(archive.RootElement.GetProperty("clusters").EnumerateArray());
        Assert.Equal(server.Cluster.ToString(), cluster.GetProperty("cluster").GetString());
        JsonElement group = Assert.Single(cluster.GetProperty("groups").EnumerateArray());
        JsonElement range = Assert.Single(group.GetProperty("restorable").EnumerateArray());
        Assert.Equal(1ul, range.GetProperty("first").GetUInt64());
        Assert.Equal(server.Last.Value, range.GetProperty("last").GetUInt64());
        Assert.True(range.GetProperty("since").GetDateTimeOffset() <= range.GetProperty("until").GetDateTimeOffset());
        Assert.Empty(group.GetProperty("missing").EnumerateArray());
    }

    [Fact]
    public async Task A_write_is_found_by_its_text_and_its_values()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        ulong mistake = await server.WriteAsync("DELETE\n  FROM orders WHERE id > 7");
        await new TestTerminal().ExpectAsync(
            0,
            "command",
            "-p",
            "who=ada",
            "INSERT INTO orders(buyer) VALUES (:who)",
            "-c",
            server.Peer
        );
        await server.SealAsync();

        JsonElement[] deleted = await FindAsync(server, "delete from ORDERS");
        JsonElement[] old = await FindAsync(server, "delete", "--since", "0s");
        TestTerminal ada = await new TestTerminal().ExpectAsync(0, "archive", "find", server.Archive, "ada");

        Assert.Equal(mistake, Assert.Single(deleted).GetProperty("index").GetUInt64());
        Assert.Empty(old);
        Assert.Contains("INSERT INTO ... ada", ada.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_excerpt_of_a_long_statement_shows_the_match()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        ulong mistake = await server.WriteAsync(
            "INSERT INTO orders(buyer) VALUES ('somebody with a long name'); DELETE FROM orders; "
                + "INSERT INTO orders(buyer) VALUES ('somebody else')"
        );
        await server.SealAsync();

        TestTerminal found = await new TestTerminal().ExpectAsync(
            0,
            "archive",
            "find",
            server.Archive,
            "delete from orders"
        );

        Assert.Contains("  INSERT INTO ... DELETE FROM orders; ", found.Out, StringComparison.Ordinal);
        Assert.Contains($" {mistake} --dry-run", found.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restoring_into_a_cluster_replaces_all_its_data()
    {
        await using ArchivedServer server = await ArchivedServer.StartAsync();
        await server.WriteAsync(Orders);
        await server.WriteAsync("INSERT INTO orders(buyer) VALUES ('ada')");
        ulong mistake = await server.WriteAsync("DELETE FROM orders");
        await server.SealAsync();

        await new TestTerminal().ExpectAsync(
            0,
            "restore",
            server.Archive,
            "--before",
            $"{mistake}",
            "--yes",
            "--no-safety-copy",
            "-c",
            server.Peer
        );

        Assert.Equal("ada", await server.ReadAsync("SELECT buyer FROM orders"));
    }

    [Theory]
    [InlineData(2, "can't be used together", "--before", "5", "--at", "2h", "--to", "new.db")]
    [InlineData(2, "--at: expected a UTC time such as", "--at", "noon", "--to", "new.db")]
    [InlineData(2, "2999-01-01 00:00:00Z is in the future", "--at", "2999-01-01", "--to", "new.db")]
    [InlineData(6, "no archive found in", "--to", "new.db")]
    public async Task Invalid_restore_arguments_are_rejected(int code, string why, params string[] typed)
    {
        string folder = Directory.CreateTempSubdirectory("graft-cli-").FullName;
        try
        {
            string[] words = [.. typed.Select(word => word == "new.db" ? Path.Combine(folder, word) : word)];

            TestTerminal refused = await new TestTerminal().ExpectAsync(code, ["restore", folder, .. words]);

            Assert.Contains(why, refused.Talk, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFileSystemEntries(folder));
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    // Returns a time that no completed write is later than, and that every subsequent write is later than.
    private static async Task<DateTimeOffset> SeparateWritesAsync()
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        await Poll.UntilAsync(() => TimeProvider.System.GetUtcNow() > now);
        return now;
    }

    private static async Task<JsonElement[]> FindAsync(ArchivedServer server, string text, params string[] flags)
    {
        TestTerminal found = await new TestTerminal().ExpectAsync(
            0,
            ["archive", "find", server.Archive, text, "--json", .. flags]
        );
        using var said = JsonDocument.Parse(found.Out);
        return [.. said.RootElement.GetProperty("writes").EnumerateArray().Select(static write => write.Clone())];
    }

    // Reads the file directly, as an application without a cluster would.
    private static string Buyers(string path)
    {
        using DatabaseFile file = DatabaseFile.Open(path);
        using var sql = new StringWriter();
        file.Dump(sql, ["orders"]);
        return string.Join(
            ',',
            sql.ToString()
                .Split('\n')
                .Where(static line => line.StartsWith("INSERT INTO \"orders\"", StringComparison.Ordinal))
                .Select(static line => line.Split('\'')[1])
        );
    }
}
