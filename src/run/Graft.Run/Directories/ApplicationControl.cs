using System.Runtime.InteropServices;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>Sends the requests of a capture to the supervisor, and matches the replies. Thread-safe.</summary>
/// <param name="link">The connection to the supervisor.</param>
/// <param name="delays">Measures the pauses.</param>
internal sealed class ApplicationControl(SupervisorLink link, ApplicationDelays delays)
    : IApplicationControl,
        IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, TaskCompletionSource<WrittenRanges>> _pending = [];
    private ulong _number;
    private bool _isClosed;
    private ApplicationDelays.Wait? _pause;

    public async ValueTask SettleAsync(CancellationToken cancellation) =>
        await RequestAsync(link.Settle).WaitAsync(cancellation);

    public async ValueTask PauseAsync(CancellationToken cancellation)
    {
        _pause ??= delays.Begin();
        await RequestAsync(link.Pause).WaitAsync(cancellation);
    }

    public void Resume()
    {
        link.Resume();
        _pause?.Dispose();
        _pause = null;
    }

    public async ValueTask<WrittenRanges> TakeWrittenAsync(ILocalFile file, CancellationToken cancellation)
    {
        FileStatus status = Linux.Examine(((LinuxFile)file).Descriptor);
        var request = new WrittenRequest(
            status.Identity.Device,
            status.Identity.Number,
            status.Length,
            status.ChangedNs
        );
        return await RequestAsync(number => link.TakeWritten(number, request)).WaitAsync(cancellation);
    }

    internal void OnReply(ReceivedSupervisorMessage message)
    {
        lock (_gate)
        {
            _pending.Remove(message.Header.Number, out TaskCompletionSource<WrittenRanges>? reply);
            ByteRange[] ranges = MemoryMarshal.Cast<byte, ByteRange>(message.Body.Span).ToArray();
            reply?.SetResult(
                new WrittenRanges(
                    message.IsYes ? Array.ConvertAll(ranges, static range => (range.From, range.To)) : null,
                    Describe((ComparisonCause)message.Header.Database)
                )
            );
        }
    }

    /// <summary>Completes all present and future requests, because the supervisor has exited.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isClosed = true;
            foreach (TaskCompletionSource<WrittenRanges> reply in _pending.Values)
            {
                reply.SetResult(default);
            }

            _pending.Clear();
        }
    }

    private static string? Describe(ComparisonCause cause) =>
        cause switch
        {
            ComparisonCause.Mapping =>
                "The application maps the file into memory, and Graft can't see writes to a mapping. Configure the "
                    + "application not to use mmap for it.",
            ComparisonCause.HiddenProcess =>
                "Graft can't inspect one of the application's processes. Use --run-as, or give the container the "
                    + "SYS_PTRACE capability.",
            ComparisonCause.UntrackedDescriptor =>
                "A process has a descriptor of the file whose writes Graft doesn't intercept, for example after dup2 "
                    + "or with a limit for open files below 1,024.",
            ComparisonCause.OtherWriter =>
                "A process that doesn't run under Graft writes the file. Start it with graft exec.",
            ComparisonCause.NoWatch =>
                "Graft can't watch the file, because the application writes too many large files or the limit on "
                    + "inotify watches (fs.inotify.max_user_watches) was reached.",
            _ => null,
        };

    private Task<WrittenRanges> RequestAsync(Action<ulong> send)
    {
        var reply = new TaskCompletionSource<WrittenRanges>(TaskCreationOptions.RunContinuationsAsynchronously);
        ulong number;
        lock (_gate)
        {
            if (_isClosed)
            {
                return Task.FromResult<WrittenRanges>(default);
            }

            number = ++_number;
            _pending[number] = reply;
        }

        send(number);
        return reply.Task;
    }
}
