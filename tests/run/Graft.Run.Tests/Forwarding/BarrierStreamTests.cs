using System.Text;
using Graft.Run.Files;

namespace Graft.Run.Tests;

/// <summary>These tests run alone, because all connections of a process share one read-ahead budget.</summary>
[CollectionDefinition(nameof(BarrierStreamTests), DisableParallelization = true)]
[Collection(nameof(BarrierStreamTests))]
public sealed class BarrierStreamTests : IDisposable
{
    private const string Ok = "HTTP/1.1 200 OK\r\n";
    private const string Empty = Ok + "Content-Length: 0\r\n\r\n";
    private const string Chunked = Ok + "Transfer-Encoding: Chunked\r\n\r\n";

    private readonly Queue<string> _output = new();
    private readonly SlowBarrier _barrier = new();
    private readonly List<double> _reported = [];
    private readonly BarrierStream _stream;

    public BarrierStreamTests() =>
        _stream = new BarrierStream(new Application(_output), _barrier, _barrier)
        {
            ResponseEnded = (waited, _) => _reported.Add(waited.TotalSeconds),
        };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _stream.Dispose();

    [Theory]
    [InlineData(Empty)]
    [InlineData(Ok + "Set-Cookie: ZEROS\r\ncontent-length:\t4 \r\n\r\n\r\n\r\n")]
    [InlineData("HTTP/1.1 200\nContent-Length: 1\n\nx")]
    [InlineData("HTTP/1.1 204 No Content\r\n\r\n")]
    [InlineData("HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\n\r\n")]
    [InlineData("HTTP/1.1 100 Continue\r\nContent-Length: 0\r\n\r\n" + Empty)]
    [InlineData(Chunked + "A;a=b\r\n0\r\n\r\n12345\r\n0\r\nDigest: x\r\n\r\n")]
    public async Task Every_part_of_a_response_waits_but_the_close_of_an_idle_connection_does_not(string response)
    {
        response = Expand(response);

        await ExchangeAsync(response);
        await ExchangeAsync([.. response.Select(static each => $"{each}")]);
        int count = await _stream.ReadAsync(new byte[1], Cancellation);

        Assert.Equal((0, 1 + response.Length), (count, _barrier.Waits));
        Assert.Equal([1, response.Length], _reported);
    }

    [Theory]
    [InlineData(Ok + "\r\nsaved")]
    [InlineData(Ok + "Content-Length: 1\r\n\r\n")]
    [InlineData(Ok + "Content-Length: -1\r\n\r\n")]
    [InlineData(Ok + "Content-Length: ZEROS1\r\n\r\n")]
    [InlineData(Ok + "Content-Length: 0\r\n a:b\r\n\r\n")]
    [InlineData(Ok + "Transfer-Encoding: chunked\r\nContent-Length: 0\r\n\r\n")]
    [InlineData(Ok + "Transfer-Encoding: gzip\r\n\r\n0\r\n\r\n")]
    [InlineData("HTTP/1.1 101 Switching Protocols\r\n\r\n" + Empty)]
    [InlineData("HTTP/1.1\r\n\r\n")]
    [InlineData(Chunked + "FFFFFFFFFFFFFFFF\r\n\r\n")]
    [InlineData(Empty + "extra")]
    public async Task The_close_waits_unless_the_response_is_certainly_complete(string response)
    {
        await ExchangeAsync(Expand(response));

        int count = await _stream.ReadAsync(new byte[1], Cancellation);

        Assert.Equal((0, 2), (count, _barrier.Waits));
        Assert.Equal([2], _reported);
    }

    [Fact]
    public async Task An_unsolicited_response_fails_the_connection_without_waiting()
    {
        await ExchangeAsync(Empty);

        _output.Enqueue("HTTP/1.1 408 Request Timeout\r\n\r\n");

        await Assert.ThrowsAsync<IOException>(() => _stream.CopyToAsync(Stream.Null, Cancellation));
        Assert.Equal(1, _barrier.Waits);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("The disk is full.")]
    public async Task The_bytes_that_arrive_during_a_barrier_share_the_next_one(string? failure)
    {
        const string Head = Ok + "Content-Length: 2000000\r\n\r\n";
        TaskCompletionSource<string?> first = new();
        TaskCompletionSource<string?> second = new();
        byte[] buffer = new byte[2_000_000];
        await _stream.WriteAsync(new byte[1], Cancellation);
        Array.ForEach([Head, .. Enumerable.Repeat(new string('x', 4000), 500)], _output.Enqueue);

        _barrier.Outcome = first.Task;
        Task<int> head = _stream.ReadAsync(buffer, Cancellation).AsTask();
        Assert.Equal((false, 0), (head.IsCompleted, _output.Count));
        _barrier.Outcome = second.Task;
        first.SetResult(null);
        Assert.Equal(Head.Length, await head);
        Task body = _stream.ReadExactlyAsync(buffer, Cancellation).AsTask();
        Assert.False(body.IsCompleted);
        second.SetResult(failure);

        Assert.Equal(failure is not null, await Record.ExceptionAsync(() => body) is IOException);
        Assert.Equal(failure is null ? buffer.Length : 0, buffer.AsSpan().Count((byte)'x'));
        Assert.Equal((2, 1), (_barrier.Waits, _reported.Count));
    }

    [Fact]
    public async Task A_pending_barrier_buffers_a_bounded_part_of_the_response()
    {
        const int Parts = 2 * ReadAheadWindow.BytesMax / 4096;
        using var abort = new CancellationTokenSource();
        await _stream.WriteAsync(new byte[1], Cancellation);
        Array.ForEach([Ok + "\r\n", .. Enumerable.Repeat(new string('x', 4096), Parts)], _output.Enqueue);
        _barrier.Outcome = new TaskCompletionSource<string?>().Task;

        Task<int> reading = _stream.ReadAsync(new byte[1], abort.Token).AsTask();
        await abort.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
        Assert.InRange(_output.Count, Parts / 2, Parts - 1);
    }

    [Fact]
    public void Two_stalled_connections_leave_part_of_the_budget_to_others()
    {
        using ReadAheadWindow first = new();
        using ReadAheadWindow second = new();
        using ReadAheadWindow third = new();

        for (int i = 0; i < 1000; i++)
        {
            _ = first.TryGrow() || second.TryGrow() || third.TryGrow();
        }

        Assert.InRange(third.Bytes, 4 << 20, ReadAheadWindow.BytesMax);
    }

    private static string Expand(string response) =>
        response.Replace("ZEROS", new string('0', 500), StringComparison.Ordinal);

    // Reads single bytes, each after a zero-byte read as YARP does. Neither may cause additional waits.
    private async Task ExchangeAsync(params string[] parts)
    {
        byte[] buffer = new byte[1];
        await _stream.WriteAsync(buffer, Cancellation);
        Array.ForEach(parts, _output.Enqueue);
        foreach (char expected in string.Concat(parts))
        {
            Assert.Equal(0, await _stream.ReadAsync(Memory<byte>.Empty, Cancellation));
            await _stream.ReadExactlyAsync(buffer, Cancellation);
            Assert.Equal(expected, (char)buffer[0]);
        }
    }

    // Each wait takes one second on this clock.
    private sealed class SlowBarrier : TimeProvider, IFileBarrier
    {
        public override long TimestampFrequency => 1;

        internal int Waits { get; private set; }

        internal Task<string?> Outcome { get; set; } = Task.FromResult<string?>(null);

        public override long GetTimestamp() => Waits;

        public ValueTask<string?> WaitAsync(CancellationToken cancellation)
        {
            Waits++;
            return new(Outcome);
        }
    }

    private sealed class Application(Queue<string> output) : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(
                !buffer.IsEmpty && output.TryDequeue(out string? part) ? Encoding.ASCII.GetBytes(part, buffer.Span) : 0
            );
    }
}
