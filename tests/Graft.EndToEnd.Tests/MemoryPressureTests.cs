using System.Globalization;
using System.Text.Json;

namespace Graft.EndToEnd.Tests;

/// <summary>Sends a node more concurrent data than its heap can hold. Only a real process has a heap limit.</summary>
[Collection(nameof(Busy))]
[Trait("Tier", "All")]
public sealed class MemoryPressureTests : IAsyncDisposable
{
    private readonly EffectsNodes _cluster = new(TimeSpan.Zero);
    private readonly HttpClient _http = new() { Timeout = Timeout.InfiniteTimeSpan };

    private GraftNodes Nodes => _cluster.Nodes;

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData(70, 1000)]
    [InlineData(350, 200)]
    public async Task A_burst_of_medium_writes_does_not_exhaust_the_heap(int clients, int kibibytes)
    {
        await Nodes.StartAsync("127.0.0.1:0", "n1", "--bootstrap", "--memory", "512MiB");
        await _cluster.WriteAsync(0, "CREATE TABLE t(id INTEGER PRIMARY KEY, body)");
        string blob = Convert.ToBase64String(new byte[kibibytes << 10]);

        // Behind a transaction, all requests keep their memory at the same time.
        Assert.Null(await TryExecuteAsync("BEGIN IMMEDIATE"));
        Task<string?[]> burst = Task.WhenAll(
            Enumerable.Range(0, clients).Select(id => TryExecuteAsync($"INSERT INTO t VALUES ({id}, ?)", blob))
        );
        Exception? lost = await Record.ExceptionAsync(() => burst);
        Assert.True(lost is null, $"{lost}\n{Nodes.Said}");
        string?[] failures = await burst;

        Assert.All(failures.OfType<string>(), static each =>
            Assert.DoesNotContain("OutOfMemory", each, StringComparison.Ordinal)
        );
        Assert.DoesNotContain("OutOfMemory", Nodes.Said, StringComparison.Ordinal);
        await _cluster.WriteAsync(0, "INSERT INTO t VALUES (-1, zeroblob(1000))");
        int[] acknowledged = [.. Enumerable.Range(0, clients).Where(id => failures[id] is null)];
        Assert.NotEmpty(acknowledged);
        Assert.Equal(
            acknowledged.Length.ToString(CultureInfo.InvariantCulture),
            await _cluster.ReadAsync(0, $"SELECT count(*) FROM t WHERE id IN ({string.Join(',', acknowledged)})")
        );
    }

    [Fact]
    public async Task A_budget_above_the_containers_limit_is_reduced_and_reported()
    {
        // Both values are hexadecimal. The threshold of 50% must not be mistaken for a smaller container.
        Nodes.Environment = [("DOTNET_GCTotalPhysicalMemory", "30000000"), ("DOTNET_GCHighMemPercent", "32")];
        await Nodes.StartAsync("127.0.0.1:0", "n1", "--bootstrap", "--memory", "4GiB");

        string status = await _http.GetStringAsync(new Uri($"http://{Nodes.Addresses[0]}/status"), Nodes.Bound);
        GraftCommand doctor = await Nodes.UntilAsync(0, "doctor", "-c", Nodes.Addresses[0]);

        Assert.Contains($"\"budget\":{768 << 20}", status, StringComparison.Ordinal);
        Assert.Contains("has reduced its memory budget", doctor.Out, StringComparison.Ordinal);
    }

    // Returns null on success, and otherwise the response. libSQL's protocol makes the most copies of a value.
    private async Task<string?> TryExecuteAsync(string sql, params string[] blobs)
    {
        var stmt = new { sql, args = blobs.Select(static base64 => new { type = "blob", base64 }) };
        using var content = new ByteArrayContent(
            JsonSerializer.SerializeToUtf8Bytes(new { requests = new[] { new { type = "execute", stmt } } })
        );
        using HttpResponseMessage response = await _http.PostAsync(
            new Uri($"http://{Nodes.Addresses[0]}/v2/pipeline"),
            content,
            Nodes.Bound
        );
        string text = await response.Content.ReadAsStringAsync(Nodes.Bound);
        return response.IsSuccessStatusCode && !text.Contains("\"error\"", StringComparison.Ordinal) ? null : text;
    }
}
