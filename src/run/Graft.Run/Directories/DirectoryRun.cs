using System.Threading.Channels;
using Graft.Run.Files;
using Microsoft.Extensions.Logging;

namespace Graft.Run;

/// <summary>Drives the replication of the directories during one run of the application.</summary>
internal sealed class DirectoryRun : IDisposable
{
    internal static readonly string UnwatchedLinks =
        $"Graft can't watch all files with several hard links, because there are more than {LinkedFiles.WatchesMax} or "
        + "the limit on inotify watches was reached. Commits may not wait for writes through another link. Skip those "
        + "files with --exclude, or raise the limit with sysctl fs.inotify.max_user_watches.";

    // The kernel queues 16,384 events by default, and an overflow costs a scan of all roots.
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    // The node estimates the disk's capacity at this interval.
    private static readonly TimeSpan HeadroomInterval = TimeSpan.FromMilliseconds(100);

    private readonly ILogger _logger;
    private readonly Channel<bool> _wake = Channel.CreateBounded<bool>(1);
    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _aborted;
    private Task _loops = Task.CompletedTask;
    private volatile bool _hasFailed;

    /// <param name="sync">The replication, which has begun.</param>
    /// <param name="logger">The node's logger.</param>
    /// <param name="leading">Canceled when this node loses leadership.</param>
    internal DirectoryRun(DirectorySync sync, ILogger logger, CancellationToken leading)
    {
        (Sync, _logger) = (sync, logger);
        _aborted = CancellationTokenSource.CreateLinkedTokenSource(leading);
    }

    internal DirectorySync Sync { get; }

    /// <summary>The root that was replaced from outside during the run, if any.</summary>
    internal TreePath? Replaced { get; private set; }

    /// <summary>Called at each poll. Throws an <see cref="IOException"/> if the application must be stopped.</summary>
    internal required Action Check { get; init; }

    /// <summary>
    /// Runs work that blocks on files, without ever continuing on the thread that completed an await.
    /// </summary>
    /// <remarks>That thread may be applying the log, which must not wait for a large file to be read.</remarks>
    internal static Task<T> RunIsolatedAsync<T>(Func<Task<T>> work) =>
        Task
            .Factory.StartNew(
                work,
                CancellationToken.None,
                TaskCreationOptions.DenyChildAttach,
                new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler
            )
            .Unwrap();

    public void Dispose()
    {
        Sync.Dispose();
        _stopping.Dispose();
        _aborted.Dispose();
    }

    /// <summary>Starts replicating in the background, and serving barriers.</summary>
    /// <param name="foreign">Ends the run because the given root was replaced.</param>
    /// <param name="fail">Ends the run for the given reason.</param>
    internal void Start(Action<TreePath> foreign, Action<string> fail)
    {
        Sync.IdentifyDatabases();
        Sync.Wake = Wake;
        Sync.Replaced = root =>
        {
            Replaced = root;
            foreign(root);
        };
        _loops = Task.WhenAll(
            GuardAsync(PollAsync, fail),
            GuardAsync(KeepHeadroomAsync, fail),
            RoundThread.RunAsync(() => GuardAsync(WorkAsync, fail))
        );
    }

    /// <inheritdoc cref="DirectorySync.EndAsync"/>
    internal async Task EndAsync(bool mayFlush)
    {
        if (!mayFlush)
        {
            await _aborted.CancelAsync();
        }

        await _stopping.CancelAsync();
        await _loops;
        Sync.Replaced = root => Replaced = root;
        try
        {
            mayFlush = !_aborted.IsCancellationRequested && !_hasFailed && Replaced is null;
            if (await RunIsolatedAsync(() => Sync.EndAsync(mayFlush, _aborted.Token)) is { } failure)
            {
                Log.Warns(_logger, $"The application's last changes to its files were not replicated. {failure}");
            }
        }
        catch (OperationCanceledException)
        {
            // The mirror moves the files that weren't replicated aside.
        }
    }

    // Unlike a semaphore, a channel resumes the round's thread without going through the thread pool.
    private void Wake() => _wake.Writer.TryWrite(true);

    private async Task<bool> GuardAsync(Func<Task> loop, Action<string> fail)
    {
        try
        {
            await loop();
        }
        catch (OperationCanceledException)
        {
            // The run is ending.
        }
#pragma warning disable CA1031 // An application whose files aren't replicated must not keep running.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            string reason = $"The replication of the application's directories failed. {exception.Message}";
            _hasFailed = true;
            Sync.Stop(reason);
            fail(reason);
        }

        if (_aborted.IsCancellationRequested)
        {
            Sync.Stop("The run has ended.");
        }

        return !_hasFailed;
    }

    private async Task PollAsync()
    {
        using var timer = new PeriodicTimer(PollInterval);
        while (await timer.WaitForNextTickAsync(_stopping.Token))
        {
            Check();
            if (Sync.Poll())
            {
                Wake();
            }
        }
    }

    private async Task KeepHeadroomAsync()
    {
        using var timer = new PeriodicTimer(HeadroomInterval);
        while (await timer.WaitForNextTickAsync(_stopping.Token))
        {
            await Sync.KeepHeadroomAsync();
        }
    }

    private async Task WorkAsync()
    {
        string? reported = null;
        bool hasUnwatchedLinks = false;
        while (true)
        {
            await _wake.Reader.ReadAsync(_stopping.Token);
            await Sync.WorkAsync(_aborted.Token);
            if (Sync.Problem is { } problem && problem != reported)
            {
                Log.Warns(_logger, $"Commits fail until the application's files can be replicated. {problem}");
            }

            reported = Sync.Problem;
            if (!hasUnwatchedLinks && Sync.HasUnwatchedLinks)
            {
                hasUnwatchedLinks = true;
                Log.Warns(_logger, UnwatchedLinks);
            }
        }
    }
}
