namespace Graft.EndToEnd.Tests;

/// <summary>Tests local time in a cluster whose machines are in different time zones.</summary>
[Trait("Tier", "All")]
public sealed class TimeZoneTests : IAsyncDisposable
{
    private const string Noon = "strftime('%H:%M', '2026-07-01 12:00', 'localtime')";

    private readonly GraftNodes _nodes = new();

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Fact]
    public async Task Local_time_uses_the_clusters_time_zone_on_every_node()
    {
        _nodes.Environment = [("TZ", "Asia/Tokyo")];
        await _nodes.StartAsync("127.0.0.1:0", "n1", "--bootstrap", "--time-zone", "Europe/Berlin");
        string[] peer = ["-c", _nodes.Addresses[0]];
        string sql = $"CREATE TABLE t(at DEFAULT ({Noon})); INSERT INTO t DEFAULT VALUES";
        await _nodes.ExpectAsync(0, ["command", sql, .. peer]);
        _nodes.Environment = [("TZ", "America/New_York")];
        await _nodes.StartAsync("127.0.0.1:0", "n2", [.. peer, "--time-zone", "Asia/Tokyo"]);
        await ExpectEverywhereAsync($"SELECT at || ' ' || {Noon} FROM t", "14:00 14:00");

        GraftCommand changed = await _nodes.ExpectAsync(0, ["configuration", "set", "time-zone=Asia/Kolkata", .. peer]);

        Assert.StartsWith(
            "time zone: Asia/Kolkata, now UTC+05:30 (before: Europe/Berlin)\n",
            changed.Out,
            StringComparison.Ordinal
        );
        await ExpectEverywhereAsync($"SELECT at || ' ' || {Noon} FROM t", "14:00 17:30");
        GraftCommand status = await _nodes.ExpectAsync(0, ["status", .. peer]);
        Assert.Contains("time zone Asia/Kolkata", status.Out, StringComparison.Ordinal);

        // Restore converts a SQL file into a database outside the cluster.
        await File.WriteAllTextAsync(
            _nodes.PathOf("seed.sql"),
            $"CREATE TABLE s(at); INSERT INTO s VALUES ({Noon});",
            _nodes.Bound
        );
        await _nodes.ExpectAsync(0, ["restore", "seed.sql", "--yes", "--no-safety-copy", .. peer]);
        await ExpectEverywhereAsync($"SELECT at || ' ' || {Noon} FROM s", "17:30 17:30");
    }

    // Each node serves the query itself after catching up.
    private async Task ExpectEverywhereAsync(string sql, string value)
    {
        using var http = new HttpClient();
        foreach (string address in _nodes.Addresses)
        {
            var query = new Uri($"http://{address}/db/query?level=linearizable&q={Uri.EscapeDataString(sql)}");
            string answer = await http.GetStringAsync(query, _nodes.Bound);
            Assert.Contains($"\"values\":[[\"{value}\"]]", answer, StringComparison.Ordinal);
        }
    }
}
