using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Graft.DatabasePages;
using Graft.Simulation.Nodes;
using Graft.Supervisor;
using Graft.Supervisor.Tests;

namespace Graft.Swarm;

/// <summary>
/// One run of an application in the SQLite model: its processes, the supervisor's guard, and the node's path from the
/// guard to the page log.
/// </summary>
/// <remarks>
/// The next event, and the step at which a process exits, are chosen at random. Other simulated clients continue
/// concurrently. The whole run stops when this client's process does.
/// </remarks>
internal sealed class ProgramWorld : IHeldWrites, INodeLink
{
    private const int WritersMax = 4;

    private readonly MultiStepClient _client;
    private readonly PageRun _run;
    private readonly string _name;
    private readonly DialoguePageWriter _log;
    private readonly Action<string, byte[]> _onConfirmed;
    private readonly ModelFiles _files;
    private readonly List<ModelWriter> _writers = [];
    private readonly Queue<(MessageHeader Header, byte[] Body)> _messages = new();
    private Task _delivery = Task.CompletedTask;
    private PageCommit? _commit;
    private byte[] _reserved = [];
    private ulong _number;
    private ulong _failed;
    private string? _committed;

    /// <param name="client">Provides the simulation's random numbers and clock.</param>
    /// <param name="run">The run.</param>
    /// <param name="name">The database name.</param>
    /// <param name="file">The initial database file; empty if there was none.</param>
    /// <param name="log">The destination of the pages.</param>
    /// <param name="onConfirmed">
    /// Called when SQLite confirms a commit, with the command's name and the exact database contents expected after it.
    /// </param>
    internal ProgramWorld(
        MultiStepClient client,
        PageRun run,
        string name,
        byte[] file,
        DialoguePageWriter log,
        Action<string, byte[]> onConfirmed
    )
    {
        (_client, _run, _name, _log, _onConfirmed) = (client, run, name, log, onConfirmed);
        Random = new Random(client.Random.Next(0, int.MaxValue - 1));
        _files = new ModelFiles(file);
        Guard = new DatabaseGuard(0, _files, this, this, isCopied: file.Length > 0);
    }

    internal Random Random { get; }

    internal DatabaseGuard Guard { get; }

    /// <summary>
    /// Whether the run is over, because another run may write or the outcome of a commit is unknown. All its processes
    /// are dead.
    /// </summary>
    internal bool IsOver { get; private set; }

    internal bool MayBeginLogAnew { get; set; } = true;

    private ModelDatabase Database => _files.Database;

    /// <summary>Runs the application for a number of turns.</summary>
    internal async Task WorkAsync(int turns)
    {
        for (; turns > 0 && !IsOver; turns--)
        {
            for (int steps = Random.Next(1, 12); steps > 0 && !IsOver; steps--)
            {
                Step();
            }

            BeginDelivery();
            await _client.PauseAsync(TimeSpan.FromMicroseconds(Random.Next(3000)));
        }
    }

    /// <summary>Terminates all processes and gives the guard time to bring the replica up to date.</summary>
    internal async Task EndAsync()
    {
        _writers.ForEach(static writer => writer.End());
        _writers.Clear();
        if (!Database.HasState)
        {
            Database.Restore();
        }

        Guard.SetMajority(true);
        for (int turn = 0; turn < 20 && !IsOver; turn++)
        {
            Guard.Send();
            BeginDelivery();
            await _delivery;
            Guard.Poll();
        }

        if (!IsOver && _failed == 0)
        {
            ModelCheck.True(!Guard.IsUnsettled, "the guard must have no pending work after the application exits");
            Confirm();
        }
    }

    internal ulong Draw() => (ulong)Random.NextInt64(1, long.MaxValue);

    /// <summary>
    /// Receives the model's trace messages and ignores them. Only the supervisor's own tests print them.
    /// </summary>
    internal void Note(string what) => _ = what;

    /// <summary>Called when SQLite reports a successful commit to the application.</summary>
    internal void Confirm()
    {
        if (_committed is not null)
        {
            _onConfirmed(_committed, ModelPage.WriteFile(Database.ReadAll()));
        }
    }

    public bool IsHeld(in HeldWrite write) => Find(write) is not null;

    public bool TryReadPage(in HeldWrite write, Span<byte> page)
    {
        _files.ReadHeld(write.Frame, Find(write)!.Call!.Value.Page, page);
        return true;
    }

    public bool Continue(in HeldWrite write) => Answer(write, true);

    public void Fail(in HeldWrite write) => Answer(write, false);

    public ulong TakeNumber() => ++_number;

    public bool TryReserve(int length, out Span<byte> body)
    {
        _reserved = new byte[length];
        body = _reserved;
        return length == 0 || Random.Next(4) != 0;
    }

    public void Send(in MessageHeader header) => _messages.Enqueue((header, _reserved));

    private void Step()
    {
        switch (Random.Next(100))
        {
            case < 4 when _writers.Count < WritersMax:
                _writers.Add(new ModelWriter(Database, this, isOutside: false));
                break;
            case < 6 when _writers.Count > 0:
                _writers[Random.Next(_writers.Count)].End();
                break;
            case < 8 when Database.HasState:
                Database.Checkpoint();
                break;
            case < 14:
                Guard.Poll();
                break;
            case < 15:
                Guard.SetMajority(Random.Next(3) != 0);
                break;
            case < 22:
                Guard.Send();
                break;
            default:
                if (_writers.Count > 0)
                {
                    _writers[Random.Next(_writers.Count)].Step();
                }

                break;
        }

        _writers.RemoveAll(static writer => writer.IsDone);
    }

    private ModelWriter? Find(in HeldWrite write)
    {
        ulong id = write.Id;
        return _writers.Find(writer => writer.Call?.Write.Id == id && writer.Answer is null);
    }

    private bool Answer(in HeldWrite write, bool isAllowed)
    {
        if (Find(write) is not { } held)
        {
            return false;
        }

        held.Answer = isAllowed;
        return true;
    }

    private void BeginDelivery()
    {
        if (_delivery.IsCompletedSuccessfully && _messages.Count > 0)
        {
            _delivery = DeliverAsync();
        }
    }

    private async Task DeliverAsync()
    {
        while (!IsOver && _messages.TryDequeue(out (MessageHeader Header, byte[] Body) message))
        {
            MessageHeader header = message.Header;
            if (header.Kind == (byte)SupervisorMessage.Dropped)
            {
                IsOver |= _commit is { } cut && await cut.DropAsync() == PageOutcome.RunIsOver;
                _commit = null;
                continue;
            }

            bool isLast = header.Flags == MessageHeader.Yes;
            PageOutcome outcome =
                header.Number == _failed ? PageOutcome.Refused : await SendAsync(header.Number, message.Body, isLast);
            IsOver |= outcome == PageOutcome.RunIsOver;
            if (outcome == PageOutcome.Refused)
            {
                ModelCheck.True(
                    _log.IsDiskFull,
                    $"a SQLite commit must not be rejected unless a disk is full: {_commit?.Reason}"
                );
                _failed = header.Number;
            }

            if (isLast && !IsOver)
            {
                _commit = null;
                _committed = outcome == PageOutcome.Done ? _log.LastName : _committed;
                ModelCheck.True(Guard.Decide(header.Number, outcome == PageOutcome.Done));
            }
        }
    }

    private ValueTask<PageOutcome> SendAsync(ulong number, byte[] body, bool isLast)
    {
        uint size = BinaryPrimitives.ReadUInt32LittleEndian(body);
        int count = BinaryPrimitives.ReadInt32LittleEndian(body.AsSpan(sizeof(uint)));
        ModelCheck.True(body.Length == PagesMessage.Length(count, ModelPage.Size));
        int at = 2 * sizeof(uint);
        uint[] numbers = MemoryMarshal.Cast<byte, uint>(body.AsSpan(at, count * sizeof(uint))).ToArray();
        _commit ??= _run.Begin(_name, number, ModelPage.Size, size);
        return _commit.SendAsync(numbers, body.AsMemory(at + (count * sizeof(uint))), isLast);
    }
}
