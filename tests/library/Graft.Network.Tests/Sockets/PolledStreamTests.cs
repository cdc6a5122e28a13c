using System.Net;
using System.Net.Sockets;
using Graft.Consensus;
using Graft.Network.Tests.Codecs;
using Graft.Testing;

namespace Graft.Network.Tests.Sockets;

/// <summary>
/// Tests a loopback connection with one end read and written by the threads of <see cref="SocketPoller"/>.
/// </summary>
public sealed class PolledStreamTests : IDisposable
{
    private const int BufferBytes = 16 << 10;

    // Cancels any operation that hangs.
    private readonly CancellationTokenSource _cut = HangLimit.Start();
    private readonly Socket _other;
    private readonly PolledStream _stream;

    public PolledStreamTests()
    {
        Assert.SkipWhen(SocketPoller.Shared is null, "Only Linux has it.");
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(1);
        _other = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            SendBufferSize = BufferBytes,
            ReceiveBufferSize = BufferBytes,
        };
        _other.Connect(listener.LocalEndPoint!);
        Socket accepted = listener.Accept();
        (accepted.SendBufferSize, accepted.ReceiveBufferSize) = (BufferBytes, BufferBytes);
        _stream = new PolledStream(SocketPoller.Shared, accepted);
    }

    public void Dispose()
    {
        _stream?.Dispose();
        _other?.Dispose();
        _cut.Dispose();
    }

    [Fact]
    public async Task A_read_that_was_cancelled_takes_nothing_from_the_next_one()
    {
        using var cancellation = new CancellationTokenSource();
        Task<int> reading = _stream.ReadAsync(new byte[10], cancellation.Token).AsTask();
        Assert.False(reading.IsCompleted);

        await Task.Run(cancellation.Cancel, _cut.Token);

        OperationCanceledException ended = await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            reading.WaitAsync(_cut.Token)
        );
        Assert.Equal(cancellation.Token, ended.CancellationToken);
        _other.Send([1, 2, 3]);
        byte[] next = new byte[10];
        Assert.Equal(3, await _stream.ReadAsync(next, _cut.Token));
        Assert.Equal([1, 2, 3], next[..3]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_client_is_served_on_the_poller_thread_unless_the_node_is_busy(bool isQuiet)
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen(1);
        using var guest = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await guest.ConnectAsync(listener.LocalEndPoint!, _cut.Token);
        Socket accepted = await listener.AcceptAsync(_cut.Token);
        await using Stream stream = SocketNetwork.TryOpen(accepted, () => isQuiet)!;
        Task<bool> isOfPool = stream
            .ReadAsync(new byte[10], _cut.Token)
            .AsTask()
            .ContinueWith(
                static _ => Thread.CurrentThread.IsThreadPoolThread,
                _cut.Token,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default
            );

        guest.Send([1]);

        Assert.Equal(!isQuiet, await isOfPool);
    }

    [Fact]
    public async Task A_read_and_a_write_that_wait_end_when_another_thread_aborts()
    {
        Task reading = _stream.ReadAsync(new byte[10], _cut.Token).AsTask();
        Task writing = _stream.WriteAsync(new byte[16 << 20], _cut.Token).AsTask();
        Assert.False(reading.IsCompleted || writing.IsCompleted);

        await Task.Run(_stream.Abort, _cut.Token);

        await Assert.ThrowsAsync<IOException>(() => reading.WaitAsync(_cut.Token));
        await Assert.ThrowsAsync<IOException>(() => writing.WaitAsync(_cut.Token));
    }

    [Fact]
    public async Task A_read_and_a_write_after_an_abort_fail_like_those_that_waited()
    {
        _stream.Abort();

        await Assert.ThrowsAsync<IOException>(() => _stream.ReadAsync(new byte[1], _cut.Token).AsTask());
        await Assert.ThrowsAsync<IOException>(() => _stream.WriteAsync(new byte[1], _cut.Token).AsTask());
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task More_bytes_than_the_buffers_hold_arrive_whole_at_a_slow_reader()
    {
        byte[] sent = RandomMessages.Bytes(new SeededRandom(1), 16 << 20);
        Task writing = _stream.WriteAsync(sent, _cut.Token).AsTask();
        Assert.False(writing.IsCompleted);

        byte[] received = new byte[sent.Length];
        for (int count = 0; count < received.Length; )
        {
            int read = await _other.ReceiveAsync(received.AsMemory(count), _cut.Token);
            Assert.NotEqual(0, read);
            count += read;
        }

        await writing;
        Assert.True(sent.AsSpan().SequenceEqual(received));
    }

    [Fact] // TLS and pipes do this before they rent a buffer
    public async Task A_zero_byte_read_waits_for_data_without_consuming_it()
    {
        Task<int> waiting = _stream.ReadAsync(Memory<byte>.Empty, _cut.Token).AsTask();
        Assert.False(waiting.IsCompleted);

        _other.Send([7]);

        Assert.Equal(0, await waiting.WaitAsync(_cut.Token));
        byte[] next = new byte[1];
        Assert.Equal((1, 7), (await _stream.ReadAsync(next, _cut.Token), next[0]));
    }

    [Fact]
    public async Task A_remote_shutdown_ends_the_stream()
    {
        Task<int> reading = _stream.ReadAsync(new byte[10], _cut.Token).AsTask();

        _other.Shutdown(SocketShutdown.Send);

        Assert.Equal(0, await reading.WaitAsync(_cut.Token));
    }

    [Fact]
    public async Task Connecting_reports_a_refusal_or_the_remote_address()
    {
        var network = new SocketNetwork();

        // Bound to reserve the port, but not listening.
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        IOException refused = await Assert.ThrowsAsync<IOException>(() =>
            network.ConnectAsync(NodeAddress.Parse($"{silent.LocalEndPoint}"), _cut.Token).AsTask()
        );
        Assert.Equal(
            SocketError.ConnectionRefused,
            Assert.IsType<SocketException>(refused.InnerException).SocketErrorCode
        );

        silent.Listen(1);
        await using IConnection connection = await network.ConnectAsync(
            NodeAddress.Parse($"{silent.LocalEndPoint}"),
            _cut.Token
        );
        Assert.Equal($"{silent.LocalEndPoint}", connection.RemoteName);
    }
}
