using System.Collections.Concurrent;
using System.Text;
using Graft.Testing;
using Graft.Tests.Support;

namespace Graft.Cli.Tests;

/// <summary>A command that hangs after a signal or a fatal error still ends its process.</summary>
public sealed class ExitDeadlineTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly VirtualTime _time = new();
    private readonly TaskCompletionSource<int> _exited = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_node_whose_shutdown_hangs_after_a_fatal_error_prints_the_error_and_exits()
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory("graft-exit-");
        var graft = new TestTerminal { Time = _time };
        await using var output = new HungOutput();
        Task<int> running = GraftProgram.RunAsync(
            ["start", "127.0.0.1:0", "--bootstrap", "--data", data.FullName],
            graft.Terminal with
            {
                Out = output,
                Error = output,
                Exit = Exit,
            }
        );
        await Poll.UntilAsync(() => output.IsHung, () => output.Text);

        File.Delete(Path.Join(data.FullName, "identity"));
        await Poll.UntilAsync(() => _time.HasTimer(Limit), () => output.Text);
        Advance();
        int code = await WaitAsync(_exited.Task);
        bool hasEnded = running.IsCompleted;
        string error = output.Text;
        output.Resume();
        await WaitAsync(running);
        data.Delete(recursive: true);

        Assert.Equal(((int)FailureCode.Error, false), (code, hasEnded));
        Assert.Contains("the node stopped because of a fatal error", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_signal_ends_the_process_as_interrupted()
    {
        using var deadline = new ExitDeadline(_time, Exit) { Limit = Limit };

        deadline.Start();
        Advance();

        Assert.Equal(((int)FailureCode.Interrupted, Limit), (await WaitAsync(_exited.Task), _time.Elapsed));
    }

    [Fact]
    public async Task The_process_exits_even_if_printing_the_error_hangs()
    {
        using var deadline = new ExitDeadline(_time, Exit) { Limit = Limit };

        deadline.StartForFailure(FailureCode.Refused, static () => new TaskCompletionSource().Task);
        Advance();
        Advance();

        Assert.Equal((int)FailureCode.Refused, await WaitAsync(_exited.Task));
    }

    [Fact]
    public void A_command_that_has_ended_leaves_no_timer()
    {
        var deadline = new ExitDeadline(_time, Exit) { Limit = Limit };

        deadline.Start();
        deadline.Dispose();
        deadline.Start();

        Assert.Empty(_time.MoveToNext());
    }

    [Fact]
    public void A_command_never_ends_the_process_of_a_test()
    {
        using var deadline = new ExitDeadline(_time, new TestTerminal().Terminal.Exit) { Limit = Limit };

        deadline.StartForFailure(FailureCode.Error, static () => Task.CompletedTask);

        Assert.Empty(_time.MoveToNext());
    }

    private static Task<int> WaitAsync(Task<int> task) =>
        task.WaitAsync(HangLimit.Duration, TestContext.Current.CancellationToken);

    private void Exit(int code) => _exited.TrySetResult(code);

    private void Advance() => _time.MoveToNext().ForEach(static fire => fire());

    // Blocks the line that reports whether the node is ready. The node's shutdown waits for that write.
    private sealed class HungOutput : TextWriter
    {
        private readonly ConcurrentQueue<string?> _written = new();
        private readonly TaskCompletionSource _hung = new();
        private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override Encoding Encoding => Encoding.UTF8;

        internal string Text => string.Concat(_written);

        internal bool IsHung => _hung.Task.IsCompleted;

        public override Task WriteAsync(string? value)
        {
            _written.Enqueue(value);
            if (value?.StartsWith("ready", StringComparison.Ordinal) != true)
            {
                return Task.CompletedTask;
            }

            _hung.TrySetResult();
            return _resumed.Task;
        }

        internal void Resume() => _resumed.TrySetResult();
    }
}
