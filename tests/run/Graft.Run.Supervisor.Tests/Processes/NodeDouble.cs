using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using Graft.Testing;

namespace Graft.Run.Supervisor.Tests;

/// <summary>
/// A test double for the node. It starts the real supervisor with a real application, decides commits, and builds a
/// copy of each database from the pages alone.
/// </summary>
internal sealed class NodeDouble : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly Dictionary<ulong, List<byte[]>> _parts = [];
    private readonly List<MessageHeader> _held = [];
    private readonly Dictionary<string, DatabaseCopy> _copies;
    private readonly Dictionary<int, DatabaseCopy> _byPosition = [];
    private readonly Lock _lock = new();
    private readonly Process _process;
    private readonly Socket _node;
    private readonly Thread _reader;
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _errors = new();
    private readonly ConcurrentQueue<ByteRange[]?> _replies = [];
    private List<ulong>? _heldBarriers;
    private bool _isHolding;
    private bool _isDelayingParts;
    private readonly bool _isLegacy;
    private readonly ManualResetEventSlim _isReading = new(true);

    /// <param name="folder">The application's working directory, which contains the databases.</param>
    /// <param name="databases">
    /// The database files. Those already in <paramref name="copies"/> are not sent again.
    /// </param>
    /// <param name="copies">The databases replicated by earlier runs.</param>
    /// <param name="command">The application's command line.</param>
    /// <param name="lease">How long the run may last. If zero, the application doesn't start.</param>
    /// <param name="user">The user to run the supervisor as, if the tests run as root.</param>
    /// <param name="options">More arguments for the supervisor.</param>
    /// <param name="rules">The version of the page group's rules.</param>
    /// <param name="isTracing">Whether the supervisor traces the application.</param>
    /// <param name="wrapper">A command that executes the supervisor's command line.</param>
    /// <param name="isLegacy">Whether to send the leases of release 0.6.0.</param>
    internal NodeDouble(
        string folder,
        string[] databases,
        Dictionary<string, DatabaseCopy> copies,
        string[] command,
        TimeSpan lease,
        string? user = null,
        string[]? options = null,
        int rules = 2,
        bool isTracing = true,
        string[]? wrapper = null,
        bool isLegacy = false
    )
    {
        _isLegacy = isLegacy;
        string path = Path.Join(folder, "node.sock");
        File.Delete(path);
        _listener.Bind(new UnixDomainSocketEndPoint(path));
        _listener.Listen();
        TypedLine.OpenToAll(path);
        _copies = copies;
        string[] replicated = [.. copies.Where(static copy => copy.Value.Exists).Select(static copy => copy.Key)];
        Copies = [.. databases.Select(name => copies.GetValueOrDefault(name) ?? (copies[name] = new DatabaseCopy()))];
        string[] arguments =
        [
            .. wrapper ?? [],
            .. user is null ? (string[])[] : ["runuser", "-u", user, "--"],
            "dotnet",
            Path.Join(AppContext.BaseDirectory, "Graft.SupervisorProcess.dll"),
            "--node",
            path,
            "--run",
            "7",
            "--home",
            folder,
            "--protocol",
            "2",
            "--rules",
            $"{rules}",
            .. replicated.SelectMany(name => (string[])["--replicated", name]),
            .. options ?? [],
            .. databases.SelectMany(name => (string[])["--database", name]),
            "--",
            .. command,
        ];
        _process = Process.Start(
            new ProcessStartInfo(arguments[0], arguments[1..])
            {
                WorkingDirectory = folder,
                Environment = { ["GRAFT_RUN_TRACE"] = isTracing ? null : "off" },
                UseShellExecute = false,
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        _process.OutputDataReceived += (_, line) => Append(_output, line.Data);
        _process.ErrorDataReceived += (_, line) => Append(_errors, line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        Assert.True(_listener.WaitForConnection(), $"It didn't start. {Errors}");
        _node = _listener.Accept();
        if (lease > TimeSpan.Zero)
        {
            ExtendLease(lease);
        }

        _reader = new Thread(Read) { IsBackground = true };
        _reader.Start();
    }

    internal DatabaseCopy[] Copies { get; }

    internal List<string> Log { get; } = [];

    internal IReadOnlyList<(HintKind Kind, string Path)> Hints { get; private set; } = [];

    /// <summary>The process of the latest hint.</summary>
    internal ulong HintProcess { get; private set; }

    /// <summary>The number of commits that preceded the latest hint.</summary>
    internal int CommitsAtHint { get; private set; }

    /// <summary>The text of the supervisor's failed or foreign message, or null.</summary>
    internal string? Failure { get; private set; }

    /// <summary>The number of audits that have ended, and how many of them found a difference.</summary>
    internal (int Ended, int Failed) Audits { get; private set; }

    internal IReadOnlyList<(Finding What, string Text)> Found { get; private set; } = [];

    internal ushort HelloFlags { get; private set; }

    /// <summary>Whether the supervisor has reported that all processes of the run have exited.</summary>
    internal bool HasEnded { get; private set; }

    /// <summary>The number of unread bytes in the socket.</summary>
    internal int Unread => _node.Available;

    internal int Commits { get; private set; }

    /// <summary>The number of parts that weren't acknowledged because of <see cref="DelayParts"/>.</summary>
    internal int DelayedParts { get; private set; }

    /// <summary>The number of commits waiting for <see cref="Hold"/> to be released.</summary>
    internal int Held
    {
        get
        {
            lock (_lock)
            {
                return _held.Count;
            }
        }
    }

    internal int Barriers { get; private set; }

    /// <summary>The body of the latest barrier.</summary>
    internal byte[] BarrierBody { get; private set; } = [];

    /// <summary>The inode numbers of the reported syncs.</summary>
    internal ConcurrentQueue<ulong> Synced { get; } = [];

    /// <summary>The cause in the latest reply.</summary>
    internal ComparisonCause Cause { get; private set; }

    internal int HeldBarriers => _heldBarriers?.Count ?? 0;

    /// <summary>If set, commits are rejected and discarded, and barriers fail.</summary>
    internal bool IsRefusing { get; set; }

    internal string Output
    {
        get
        {
            lock (_output)
            {
                return _output.ToString();
            }
        }
    }

    internal string Errors
    {
        get
        {
            lock (_errors)
            {
                return _errors.ToString();
            }
        }
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            _process.WaitForExit(HangLimit.Duration);
        }

        _isReading.Set();
        _process.Dispose();
        _node.Dispose();
        _reader.Join();
        _isReading.Dispose();
        _listener.Dispose();
    }

    internal void Send(NodeMessage kind, ushort flags, ulong number)
    {
        byte[] bytes = new byte[MessageHeader.Size];
        new MessageHeader(0, (byte)kind, 0, flags, number).Write(bytes);
        _node.Send(bytes);
    }

    /// <summary>Sends a request of a capture, and waits for the reply.</summary>
    internal ByteRange[]? Request(NodeMessage kind, params ReadOnlySpan<WrittenRequest> body)
    {
        byte[] bytes = [.. new byte[MessageHeader.Size], .. MemoryMarshal.AsBytes(body)];
        new MessageHeader(bytes.Length - MessageHeader.Size, (byte)kind, 0, 0, 0).Write(bytes);
        _node.Send(bytes);
        WaitFor(() => !_replies.IsEmpty);
        return _replies.TryDequeue(out ByteRange[]? reply) ? reply : null;
    }

    /// <summary>Asks for quiet reports, and waits until the supervisor has read the message.</summary>
    internal void Watch(QuietWatch watch)
    {
        byte[] bytes = new byte[MessageHeader.Size];
        new MessageHeader(0, (byte)NodeMessage.WatchQuiet, 0, 0, 0).Write(bytes);
        Assert.Equal(bytes.Length, PassedFiles.Send((int)_node.Handle, bytes, watch.Descriptors));
        Request(NodeMessage.Settle);
    }

    /// <summary>While holding, barriers and requests to stage a file aren't decided.</summary>
    internal void HoldBarriers(bool isHolding)
    {
        lock (_lock)
        {
            _heldBarriers?.ForEach(number => TrySend(NodeMessage.Decision, true, number));
            _heldBarriers = isHolding ? [] : null;
        }
    }

    internal void ExtendLease(TimeSpan time) =>
        Send(
            NodeMessage.Lease,
            _isLegacy ? default : MessageHeader.Yes,
            (ulong)(Stopwatch.GetTimestamp() + (time.TotalSeconds * Stopwatch.Frequency))
        );

    /// <summary>Sends a line of input and returns the application's next line of output.</summary>
    internal string Ask(string line)
    {
        int before = Output.Length;
        Type(line);
        WaitFor(() => Output.Length > before);
        return Output[before..].Trim();
    }

    internal void Type(string line)
    {
        _process.StandardInput.WriteLine(line);
        _process.StandardInput.Flush();
    }

    internal void EndInput() => _process.StandardInput.Close();

    /// <summary>While holding, commits are received but not decided.</summary>
    internal void Hold(bool isHolding)
    {
        lock (_lock)
        {
            _isHolding = isHolding;
            if (!isHolding)
            {
                _held.ForEach(Commit);
                _held.Clear();
            }
        }
    }

    /// <summary>While delaying, the parts of large commits are received but not acknowledged.</summary>
    internal void DelayParts(bool isDelaying)
    {
        lock (_lock)
        {
            _isDelayingParts = isDelaying;
            for (; !isDelaying && DelayedParts > 0; DelayedParts--)
            {
                TrySend(NodeMessage.PartHandled, false, 0);
            }
        }
    }

    /// <summary>
    /// Pauses or resumes reading. Pause the timers too, because an unanswered background audit blocks all writes.
    /// </summary>
    internal void Read(bool isReading)
    {
        if (isReading)
        {
            _isReading.Set();
        }
        else
        {
            _isReading.Reset();
        }
    }

    /// <param name="seconds">The application's expected run time, added to the hang limit.</param>
    internal int WaitForExit(int seconds = 0)
    {
        TimeSpan limit = HangLimit.Duration + TimeSpan.FromSeconds(seconds);
        Assert.True(_process.WaitForExit(limit), $"The supervisor did not exit. {Output} {Errors}");
        _process.WaitForExit();
        _reader.Join();
        return _process.ExitCode;
    }

    internal void WaitFor(Func<bool> condition) =>
        Poll.Until(condition, () => $"{Output} {Errors} {string.Join("; ", Found)}");

    internal void WaitForLog(string line) =>
        WaitFor(() =>
        {
            lock (_lock)
            {
                return Log.Exists(each => each.StartsWith(line, StringComparison.Ordinal));
            }
        });

    /// <summary>Passes the connection of a <c>graft exec</c> process to the supervisor.</summary>
    internal void Execute(Socket connection)
    {
        byte[] bytes = new byte[MessageHeader.Size];
        new MessageHeader(0, (byte)NodeMessage.Execute, 0, MessageHeader.Yes, 0).Write(bytes);
        Assert.Equal(bytes.Length, PassedFiles.Send((int)_node.Handle, bytes, [(int)connection.Handle]));
    }

    internal void Kill()
    {
        _process.Kill();

        // Don't wait for the end of the output, because orphaned processes may still write to it.
        Assert.True(_process.WaitForExit(HangLimit.Duration));
        _reader.Join();
    }

    private static void Append(StringBuilder to, string? line)
    {
        lock (to)
        {
            to.Append(line).Append(line is null ? "" : "\n");
        }
    }

    private void Read()
    {
        byte[] header = new byte[MessageHeader.Size];
        while (TryReceive(header))
        {
            MessageHeader message = MessageHeader.Read(header);
            _isReading.Wait(CancellationToken.None);
            byte[] body = new byte[message.Length];
            if (!TryReceive(body))
            {
                return;
            }

            lock (_lock)
            {
                BarrierBody = message.Kind == (byte)SupervisorMessage.Barrier ? body : BarrierBody;
                Barriers += message.Kind == (byte)SupervisorMessage.Barrier ? 1 : 0;
                Take(message, body);
            }
        }
    }

    private void Take(MessageHeader message, byte[] body)
    {
        switch ((SupervisorMessage)message.Kind)
        {
            case SupervisorMessage.Hello:
                HelloFlags = message.Flags;
                break;
            case SupervisorMessage.Database:
                var database = DatabaseMessage.Read(body);
                string name = Encoding.UTF8.GetString(database.Name.Span);
                _byPosition[message.Database] = Copies.ElementAtOrDefault(message.Database)
                    ?? _copies.GetValueOrDefault(name)
                    ?? (_copies[name] = new DatabaseCopy());
                _byPosition[message.Database].PageSize = database.PageSize;
                break;
            case SupervisorMessage.Hint:
                (HintProcess, CommitsAtHint) = (message.Number, Commits);
                Hints = [.. Hints, ((HintKind)message.Flags, Encoding.UTF8.GetString(body))];
                break;
            case SupervisorMessage.Failed or SupervisorMessage.Foreign:
                Failure ??= Encoding.UTF8.GetString(body).Split('\0')[^1];
                TrySend(NodeMessage.Lease, false, 0);
                break;
            case SupervisorMessage.Synced:
                Synced.Enqueue(message.Number);
                break;
            case SupervisorMessage.Log:
                Log.Add(Encoding.UTF8.GetString(body));
                break;
            case SupervisorMessage.Ended:
                HasEnded = true;
                break;
            case SupervisorMessage.Found:
                Found = [.. Found, ((Finding)message.Number, Encoding.UTF8.GetString(body))];
                break;
            case SupervisorMessage.Reply:
                Cause = (ComparisonCause)message.Database;
                _replies.Enqueue(
                    message.Flags == 0 ? null : MemoryMarshal.Cast<byte, ByteRange>(body.AsSpan()).ToArray()
                );
                break;
            case SupervisorMessage.Barrier or SupervisorMessage.Stage when _heldBarriers is not null:
                _heldBarriers.Add(message.Number);
                break;
            case SupervisorMessage.Barrier or SupervisorMessage.Stage:
                TrySend(NodeMessage.Decision, !IsRefusing, message.Number);
                break;
            case SupervisorMessage.Dropped:
                _parts.Remove(message.Number);
                break;
            case SupervisorMessage.Pages or SupervisorMessage.Audit:
                _parts.TryAdd(message.Number, []);
                _parts[message.Number].Add(body);
                if ((message.Flags & MessageHeader.Yes) != 0)
                {
                    TakeLastPart(message);
                }
                else if (_isDelayingParts)
                {
                    DelayedParts++;
                }
                else
                {
                    TrySend(NodeMessage.PartHandled, false, 0);
                }

                break;
        }
    }

    private void TakeLastPart(MessageHeader message)
    {
        if (message.Kind == (byte)SupervisorMessage.Audit)
        {
            _parts.Remove(message.Number, out List<byte[]>? parts);
            bool matches = _byPosition[message.Database].Matches(parts!);
            Audits = (Audits.Ended + 1, Audits.Failed + (matches ? 0 : 1));
            TrySend(NodeMessage.Decision, matches, message.Number);
        }
        else if (_isHolding)
        {
            _held.Add(message);
        }
        else
        {
            Commit(message);
        }
    }

    private void Commit(MessageHeader message)
    {
        bool isAccepted = !IsRefusing;
        if (isAccepted)
        {
            _byPosition[message.Database].Apply(_parts[message.Number]);
            Commits++;
        }

        _parts.Remove(message.Number);
        TrySend(NodeMessage.Decision, isAccepted, message.Number);
    }

    private void TrySend(NodeMessage kind, bool isYes, ulong number)
    {
        try
        {
            Send(kind, isYes ? MessageHeader.Yes : (ushort)0, number);
        }
        catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
        {
            // The supervisor has exited. A commit still counts.
        }
    }

    private bool TryReceive(Span<byte> to)
    {
        while (to.Length > 0)
        {
            int received;
            try
            {
                received = _node.Receive(to);
            }
            catch (Exception failure) when (failure is SocketException or ObjectDisposedException)
            {
                return false;
            }

            if (received == 0)
            {
                return false;
            }

            to = to[received..];
        }

        return true;
    }
}
