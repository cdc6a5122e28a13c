using Graft.Sqlite;

namespace Graft.Server.Tests;

public sealed class FrameWriterTests
{
    [Fact]
    public async Task Keep_alive_frames_continue_while_a_large_frame_waits_for_memory()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var budget = new MemoryBudget(1 << 20);
        var resources = new HranaResources(
            static (_, _) => throw new NotSupportedException(),
            new NoDatabase(),
            budget,
            budget,
            new ServerOptions()
        );
        using var stream = new MemoryStream();
        var writer = new FrameWriter(stream, resources, "one");
        var large = ResponseFrame.Error(DriverAction.Fail, ResultCode.Error, new string('x', 100_000));
        large.Session = 0;
        budget.Charge("other", 1 << 20);

        writer.Begin();
        ValueTask sending = writer.SendAsync(large, cancellation);
        writer.KeepAlive(cancellation);
        byte[] meanwhile = stream.ToArray();
        budget.Release("other", 1 << 20);
        await sending;

        Assert.Equal(ResponseKind.KeepAlive, ResponseFrame.Decode(meanwhile).Kind);
        Assert.Equal(
            large.Failure!.Message,
            ResponseFrame.Decode(stream.ToArray().AsMemory(meanwhile.Length)).Failure!.Message
        );
    }
}
