namespace Graft.Cli;

/// <summary>Prints a waiting message to the terminal if an operation takes longer than one second.</summary>
internal sealed class WaitNotice : IAsyncDisposable
{
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1);

    private readonly ITimer? _timer;

    private WaitNotice(ITimer? timer) => _timer = timer;

    public ValueTask DisposeAsync() => _timer?.DisposeAsync() ?? default;

    internal static WaitNotice Begin(Invocation run, string message) =>
        new(
            run.IsQuiet || !run.Terminal.IsErrorTerminal
                ? null
                : run.Terminal.Time.CreateTimer(
                    _ => run.Terminal.Error.WriteLine($"{message} ..."),
                    null,
                    Silence,
                    System.Threading.Timeout.InfiniteTimeSpan
                )
        );
}
