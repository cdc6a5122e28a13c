using System.IO.Pipelines;
using Graft.Tests.Support;

namespace Graft.Network.Tests.Calls;

/// <summary>Tests when a synchronous caller writes its request in place of the write loop.</summary>
public sealed class DirectWriteTests
{
    private readonly Outbox _outbox = new(1 << 20, new VirtualTime());

    // Each write waits for the reader, as on a full socket.
    private readonly Pipe _pipe = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));

    [Theory]
    [InlineData(100, true)]
    [InlineData(5000, false)]
    public async Task The_caller_writes_only_what_fits_and_a_failure_ends_the_loop(int bytes, bool isDirect)
    {
        Task<string?> loop = _outbox.RunAsync(_pipe.Writer);

        Task sending = SendAsync(bytes);
        Assert.Equal(isDirect, !sending.IsCompleted);
        await _pipe.Reader.CompleteAsync(new IOException("reset"));

        Assert.Equal("reset", await loop);
    }

    [Fact]
    public async Task The_loop_sends_a_request_that_was_queued_during_a_direct_write()
    {
        Task<string?> loop = _outbox.RunAsync(_pipe.Writer);
        await using Stream input = _pipe.Reader.AsStream();

        Task first = SendAsync(10);
        await SendAsync(20);
        await input.ReadExactlyAsync(new byte[(2 * FrameHeader.Size) + 30], TestContext.Current.CancellationToken);
        await first;
        _outbox.Close();

        Assert.Null(await loop);
    }

    private Task SendAsync(int bytes)
    {
        Assert.True(_outbox.TryAdd(FrameType.Request, 1, default, new byte[bytes], out _, isDeferred: true));
        return _outbox.FlushHereAsync(_pipe.Writer, received: 0);
    }
}
