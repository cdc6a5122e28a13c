using System.Buffers.Binary;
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
    private readonly ReportedRanges _reported = new();
    private QuietWatch? _quiet;
    private ulong _number;
    private bool _isClosed;
    private ApplicationDelays.Wait? _pause;

    public ValueTask SettleAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            if (_quiet?.IsQuiet() == true)
            {
                return default;
            }
        }

        return new ValueTask(RequestAsync(link.Settle).WaitAsync(cancellation));
    }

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
        lock (_gate)
        {
            if (_quiet?.HasAllRanges(request) == true)
            {
                return _reported.Take(request, new WrittenRanges([], null));
            }
        }

        WrittenRanges taken = await RequestAsync(number => link.TakeWritten(number, request)).WaitAsync(cancellation);
        lock (_gate)
        {
            return _reported.Take(request, taken);
        }
    }

    /// <summary>Asks for quiet reports, which a supervisor of release 0.6.0 doesn't announce.</summary>
    internal void OnHello(ReadOnlySpan<byte> body)
    {
        if ((BinaryPrimitives.ReadInt32LittleEndian(body[(2 * sizeof(int))..]) & QuietReport.Feature) == 0)
        {
            return;
        }

        lock (_gate)
        {
            _quiet = _isClosed ? null : new QuietWatch();
            if (_quiet?.Descriptors is [_, ..] descriptors)
            {
                link.WatchQuiet(descriptors);
            }
        }
    }

    /// <summary>Records the <see cref="QuietReport"/> in the body of a barrier, if there is one.</summary>
    internal void OnBarrier(ReadOnlySpan<byte> body)
    {
        if (body.IsEmpty)
        {
            return;
        }

        QuietReport report = MemoryMarshal.Read<QuietReport>(body);
        lock (_gate)
        {
            _quiet?.Report = report;
            if (report.File != default)
            {
                WrittenRanges ranges = Read(body[QuietReport.Size..], report.AreRangesKnown, report.Cause);
                _reported.Add(report.File, ranges);
            }
        }
    }

    internal void OnReply(ReceivedSupervisorMessage message)
    {
        TaskCompletionSource<WrittenRanges>? reply;
        lock (_gate)
        {
            _pending.Remove(message.Header.Number, out reply);
        }

        reply?.SetResult(Read(message.Body.Span, message.IsYes, (ComparisonCause)message.Header.Database));
    }

    /// <summary>Completes all present and future requests, because the supervisor has exited.</summary>
    public void Dispose()
    {
        TaskCompletionSource<WrittenRanges>[] replies;
        lock (_gate)
        {
            _quiet?.Dispose();
            (_isClosed, _quiet, replies) = (true, null, [.. _pending.Values]);
            _pending.Clear();
        }

        Array.ForEach(replies, static reply => reply.SetResult(default));
    }

    private static WrittenRanges Read(ReadOnlySpan<byte> body, bool isKnown, ComparisonCause cause)
    {
        ByteRange[] ranges = MemoryMarshal.Cast<byte, ByteRange>(body).ToArray();
        return new(isKnown ? Array.ConvertAll(ranges, static range => (range.From, range.To)) : null, Describe(cause));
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
        // The round continues on its own thread, so another hand-off would only add latency.
        var reply = new TaskCompletionSource<WrittenRanges>();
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
