using Graft.Archive;
using Graft.Archive.Tests;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests the archive against a third-party S3 server.</summary>
[Trait("Tier", "All")]
[Trait("Needs", "seaweedfs")]
public sealed class BucketTests : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("graft-s3-").FullName;
    private readonly CancellationTokenSource _bound = HangLimit.Start();

    private readonly Dictionary<string, string> _environment = new()
    {
        ["AWS_ACCESS_KEY_ID"] = S3Server.Key,
        ["AWS_SECRET_ACCESS_KEY"] = S3Server.Key,
    };

    private S3Server? _server;

    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        _bound.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    // One test, because a new SeaweedFS server delays its first upload by about 15 seconds.
    [Fact]
    public async Task A_bucket_satisfies_the_store_contract_and_paginates_large_listings()
    {
        string prefix = Path.GetFileName(_directory);
        using BucketStore store = await OpenAsync($"acme/{prefix}");
        using BucketStore whole = await OpenAsync("acme");

        await StoreContract.CheckAsync(store, _bound.Token);

        Assert.Equal($"{prefix}/a/b/1", (await whole.ListAsync($"{prefix}/", "", _bound.Token)).Objects[0].Name);
        await StoreContract.CheckPagesAsync(store, _bound.Token);
    }

    [Fact]
    public async Task A_missing_bucket_and_bad_credentials_are_reported()
    {
        using BucketStore noBucket = await OpenAsync("none");
        await FailAsync(noBucket, ArchiveError.Away, "has no bucket named 'none'", writes: false);

        _environment["AWS_SECRET_ACCESS_KEY"] = "another";
        using BucketStore wrong = await OpenAsync("acme");
        await FailAsync(wrong, ArchiveError.Refused, "rejected the credentials as invalid or expired");

        _environment["AWS_ACCESS_KEY_ID"] = "another";
        using BucketStore unknown = await OpenAsync("acme");
        await FailAsync(unknown, ArchiveError.Refused, "rejected the credentials as invalid or expired");

        _environment.Remove("AWS_ACCESS_KEY_ID");
        using BucketStore missing = await OpenAsync("acme");
        await FailAsync(missing, ArchiveError.Refused, "Set the environment variables AWS_ACCESS_KEY_ID");
    }

    [Fact]
    public async Task A_stopped_server_is_reported_as_unreachable()
    {
        using BucketStore store = await OpenAsync("acme");
        await _server!.DisposeAsync();
        _server = null;

        await FailAsync(store, ArchiveError.Away, "is unreachable");
    }

    // For a write to a missing bucket, SeaweedFS only reports that access is forbidden.
    private async Task FailAsync(BucketStore store, ArchiveError error, string advice, bool writes = true)
    {
        Func<Task>[] calls =
        [
            () => store.ReadAsync("a", 0, 1, _bound.Token),
            () => store.ListAsync("", "", _bound.Token),
            () => store.PutAsync("a", new byte[] { 1 }, _bound.Token),
        ];
        foreach (Func<Task> call in calls.Take(writes ? 3 : 2))
        {
            ArchiveException failed = await Assert.ThrowsAsync<ArchiveException>(call);
            Assert.True(failed.Error == error, $"{failed.Error}: {failed.Message}");
            Assert.Contains(advice, failed.Message, StringComparison.Ordinal);
        }
    }

    private async Task<BucketStore> OpenAsync(string path)
    {
        _server ??= await S3Server.StartAsync(_directory, _bound.Token);
        ArchiveUrl? url = ArchiveUrl.Parse($"s3://{path}?endpoint={_server.Endpoint}", out string? complaint);
        Assert.Null(complaint);
        return new BucketStore((BucketUrl)url!, _environment.GetValueOrDefault, TimeProvider.System);
    }
}
