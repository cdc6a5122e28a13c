using System.Text;
using Graft.Consensus;
using Graft.Sqlite;

namespace Graft.Archive.Tests;

public sealed class WriteSearchTests : IDisposable
{
    private readonly LedgerArchive _archive = new();

    public void Dispose() => _archive.Dispose();

    [Theory]
    [InlineData("o'BRIEN  street", "O''Brien\nStreet")]
    [InlineData("in a blob", "in a blob")]
    [InlineData("cafef00d", "cafef00d")]
    public async Task A_match_anywhere_in_a_long_value_is_found_and_shown(string text, string shown)
    {
        string padding = new('.', 5000);
        byte[] blob = [.. Encoding.UTF8.GetBytes($"{padding}in a blob"), 0xca, 0xfe, 0xf0, 0x0d];
        _archive.Append(Command(SqlValue.FromText($"{padding}O'Brien\nStreet{padding}"), SqlValue.FromBlob(blob)), 1);
        _archive.Seal(1, 1);

        MatchedWrite found = Assert.Single((await SearchAsync(text)).Writes);

        Assert.Contains(shown, found.Text, StringComparison.Ordinal);
        Assert.InRange(found.Text.Length, 1, 400);
    }

    [Fact]
    public async Task A_value_in_an_interactive_transaction_is_found()
    {
        var call = new TransactionCall(Command(SqlValue.FromText("ann")).AsMemory(2)) { Digest = 0 };
        _archive.Append(TransactionCodec.Encode(new(Sample.Noon, 0, 1000, false), [call]), 1);
        _archive.Seal(1, 1);

        MatchedWrite found = Assert.Single((await SearchAsync("ann")).Writes);

        Assert.Equal("BEGIN; DELETE FROM t; COMMIT ['ann']", found.Text);
    }

    [Fact]
    public async Task A_request_in_parts_is_found_at_its_last_entry()
    {
        byte[] whole = Command(SqlValue.FromText("split value"));
        int cut = whole.AsSpan().IndexOf("value"u8);
        byte[] hash = new byte[Upload.HashSize];
        _archive.Append(CommandParts.EncodeBegin(whole.Length), 1);
        _archive.Append(CommandParts.EncodePart(new(1), 0, whole.AsSpan(..cut)), 1);
        _archive.Append(Upload.EncodePiece(hash, 0, "SELECT 'split "u8), 1);
        _archive.Append(CommandParts.EncodePart(new(1), 1, whole.AsSpan(cut..)), 1);
        _archive.Append(Upload.EncodePiece(hash, 14, "value'"u8), 1);
        _archive.Append(CommandParts.EncodeEnd(new(1)), 9);
        _archive.Append(Upload.EncodeRun(hash, 1000), 9);
        _archive.Seal(1, 5);
        _archive.Seal(6, 7);

        WriteSearchResult result = await SearchAsync("split value", Sample.Noon.AddMinutes(5));

        Assert.Equal([6UL, 7UL], result.Writes.Select(static write => write.Index));
        Assert.Equal("DELETE FROM t ['split value']", result.Writes[0].Text);
    }

    [Fact]
    public async Task Missing_and_corrupt_objects_are_reported()
    {
        _archive.Insert(1, 2, 3, 4, 5, 6);
        _archive.Seal(1, 1);
        _archive.Seal(3, 3);
        _archive.Store.Objects[_archive.Seal(4, 4)][^1] ^= 1;
        _archive.Seal(5, 5);
        _archive.Store.Objects[_archive.Tail(6, 6)][0] ^= 1;

        WriteSearchResult result = await SearchAsync("insert");

        Assert.Equal([3UL, 5UL], result.Writes.Select(static write => write.Index));
        Assert.Equal([new(new(2), new(2)), new(new(4), new(4))], result.Gaps);
        Assert.NotNull(result.LaterWrites);
    }

    [Fact]
    public async Task A_statement_is_found_with_its_final_semicolon()
    {
        _archive.Append(SqlWire.Encode(new SqlRequest([new SqlStatement("DELETE FROM t;")])), 1);
        _archive.Seal(1, 1);

        Assert.Single((await SearchAsync("DELETE FROM t;")).Writes);
    }

    [Theory]
    [InlineData(1, 0, false)]
    [InlineData(3, 15, true)]
    [InlineData(3, 35, false)]
    [InlineData(3, 600, false)]
    public async Task A_log_that_starts_after_the_searched_period_is_reported(int first, int since, bool isReported)
    {
        _archive.Insert(10, 20, 30, 40);
        _archive.Seal(first, 4);

        WriteSearchResult result = await SearchAsync("n2", Sample.Noon.AddMinutes(since));

        Assert.True(result.IsComplete);
        Assert.Equal(
            isReported,
            result.Warnings.Any(static each => each.Contains("starts at entry 3", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public async Task Writes_that_only_a_later_snapshot_has_are_reported(int snapshotMinute, bool isComplete)
    {
        _archive.Insert(1, 2);
        _archive.Seal(1, 2);
        DateTimeOffset time = Sample.Noon.AddMinutes(snapshotMinute);
        var name = new BaseName(Sample.Cluster, Sample.Group, Sample.Epoch, EntryId.Of(1, 3), time, 1);
        _archive.Store.Objects[$"{new BasePartName(name, 0, BytesOfAll: 1)}"] = [];

        Assert.Equal(isComplete, (await SearchAsync("n3")).IsComplete);
    }

    private static byte[] Command(params SqlValue[] values) =>
        SqlWire.Encode(
            new SqlRequest([
                new SqlStatement("DELETE FROM t", [.. values.Select(static value => new SqlParameter(null, value))]),
            ])
        );

    private Task<WriteSearchResult> SearchAsync(string text, DateTimeOffset since = default) =>
        new WriteSearch(text, since).RunAsync(_archive.Source, new HastyTime(GroupSource.UploadPause), Sample.Token);
}
