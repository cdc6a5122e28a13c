using System.Text;

namespace Graft.Cli.Tests;

public sealed class TerminalTests
{
    [Fact]
    public async Task Two_lines_that_are_written_at_once_both_come_out()
    {
        using var pipe = new SlowPipe();
        using TextWriter writer = Terminal.OpenWriter(pipe);
        Terminal terminal = new TestTerminal().Terminal with { Out = writer };

        Task ready = terminal.PrintAsync("ready\n");
        Task warning = terminal.PrintAsync("wrong cluster?\n");
        pipe.Drain();
        await Task.WhenAll(ready, warning);

        Assert.Equal("ready\nwrong cluster?\n", Encoding.UTF8.GetString(pipe.ToArray()));
    }

    /// <summary>A stream whose asynchronous writes complete only after <see cref="Drain"/>.</summary>
    private sealed class SlowPipe : MemoryStream
    {
        private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal void Drain() => _drained.SetResult();

        public override async ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer,
            CancellationToken cancellationToken = default
        )
        {
            await _drained.Task;
            Write(buffer.Span);
        }
    }
}
