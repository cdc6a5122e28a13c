using System.Buffers.Binary;
using System.Collections.Immutable;

namespace Graft.Coordination;

/// <summary>
/// The state machine for all coordination primitives, which runs in a dedicated group. docs/internals/coordination.md
/// describes the commands and snapshots.
/// </summary>
/// <param name="newParts">Creates empty parts, sorted by kind.</param>
internal sealed class CoordinationMachine(Func<ImmutableArray<ICoordinationPart>> newParts)
    : IStateMachine,
        IDigest,
        ICommandGate,
        IOptionalDeletionClassifier
{
    /// <summary>
    /// A built-in command that advances log time. Its response is a fencing token, as eight little-endian bytes.
    /// </summary>
    internal static readonly ReadOnlyMemory<byte> Tick = new byte[] { 0 };

    private const byte SnapshotVersion = 1;

    // Buffered, because parts read and write a few bytes at a time.
    private const int BufferBytes = 64 << 10;

    // A restore replaces this array while other threads may be checking whether a command is known.
    private ImmutableArray<ICoordinationPart> _parts = newParts();

    // The time of the first command in microseconds since 1970, used as the base of fencing tokens. A cluster that is
    // bootstrapped later thus issues higher tokens, unless this cluster has averaged half a million entries per second.
    private long _first;
    private long _deadline = long.MaxValue;
    private long _time;
    private ImmutableList<Action> _listeners = [];

    /// <summary>
    /// The next time at which something expires and so needs a log entry, or null if there is none. Thread-safe.
    /// </summary>
    internal DateTimeOffset? NextDeadline =>
        Volatile.Read(ref _deadline) is var ticks and < long.MaxValue ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    /// <summary>The log time as of the last command. Thread-safe.</summary>
    internal DateTimeOffset Time => new(Volatile.Read(ref _time), TimeSpan.Zero);

    /// <summary>
    /// Registers a callback that runs whenever <see cref="NextDeadline"/> changes, from within the apply or restore
    /// call that changed the deadline. Thread-safe.
    /// </summary>
    internal void Listen(Action listener) => ImmutableInterlocked.Update(ref _listeners, known => known.Add(listener));

    /// <summary>Removes a callback registered with <see cref="Listen"/>.</summary>
    internal void StopListening(Action listener) =>
        ImmutableInterlocked.Update(ref _listeners, known => known.Remove(listener));

    /// <summary>Decodes the response to <see cref="Tick"/>.</summary>
    internal static FencingNumber ReadFence(ReadOnlySpan<byte> response) =>
        new(BinaryPrimitives.ReadInt64LittleEndian(response));

    public ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command) =>
        IsKnown(command.Span)
            ? command
            : throw new RejectedException(
                RejectReason.Malformed,
                "Unknown command for the coordination group, which stores Graft's locks, dictionaries and scheduled "
                    + "jobs. If a newer version sent the command, upgrade the nodes first."
            );

    // A tick removes the entries that have expired.
    public bool? IsDeletion(ReadOnlyMemory<byte> command) =>
        command.Span.SequenceEqual(Tick.Span) ? true : Find(command.Span[0])?.IsDeletion(command.Span[1..]);

    public ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            batch.Answer(i, Apply(batch[i].Span, batch.At(i)));
        }

        FindDeadline();
        return default;
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        query.Length > 0 && Find(query.Span[0]) is { } part
            ? ValueTask.FromResult(part.Query(query.Span[1..]))
            : throw new ArgumentException(
                "This node doesn't support this coordination query. If a newer version sent the query, upgrade "
                    + "the nodes first.",
                nameof(query)
            );

    public ValueTask<IStateImage> CaptureAsync() =>
        ValueTask.FromResult<IStateImage>(
            new Image(_first, [.. _parts.Select(static part => (part.Kind, part.Capture()))])
        );

    public async ValueTask<IStateDigest?> BeginDigestAsync() => StateDigest.Of(await CaptureAsync());

    public ValueTask RestoreAsync(Stream image)
    {
        using var reader = new BinaryReader(new BufferedStream(image, BufferBytes));
        byte version = reader.ReadByte();
        if (version != SnapshotVersion)
        {
            throw new InvalidDataException(
                $"The coordination snapshot has format version {version}, but this node supports only version "
                    + $"{SnapshotVersion}. Upgrade this node."
            );
        }

        ImmutableArray<ICoordinationPart> parts = newParts();
        _first = reader.ReadInt64();
        for (byte left = reader.ReadByte(); left > 0; left--)
        {
            byte kind = reader.ReadByte();
            ICoordinationPart part = parts.FirstOrDefault(part => part.Kind == kind)
                ?? throw new InvalidDataException(
                    $"The snapshot contains coordination primitives of kind {kind}, which this node doesn't "
                        + "support. Upgrade this node."
                );
            part.Restore(reader);
        }

        _parts = parts;
        FindDeadline();
        return default;
    }

    private ReadOnlyMemory<byte> Apply(ReadOnlySpan<byte> command, AppliedAt at)
    {
        if (!IsKnown(command))
        {
            throw new UnknownCoordinationCommandException(command.IsEmpty ? (byte)0 : command[0]);
        }

        if (_first == 0)
        {
            _first = (at.Time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        }

        Volatile.Write(ref _time, at.Time.UtcTicks);

        // Each entry has two tokens: one for grants caused by expiry, and one for grants caused by the command.
        long fence = _first + (2 * (long)at.Index.Value);
        foreach (ICoordinationPart part in _parts)
        {
            if (part.NextDeadline <= at.Time)
            {
                part.Advance(at.Time, new FencingNumber(fence));
            }
        }

        fence++;
        if (command[0] == 0)
        {
            byte[] response = new byte[sizeof(long)];
            BinaryPrimitives.WriteInt64LittleEndian(response, fence);
            return response;
        }

        return Find(command[0])!.Apply(command[1..], at, new FencingNumber(fence));
    }

    private bool IsKnown(ReadOnlySpan<byte> command) =>
        !command.IsEmpty && (command[0] == 0 ? command.Length == 1 : Find(command[0])?.Knows(command[1..]) == true);

    private ICoordinationPart? Find(byte kind)
    {
        foreach (ICoordinationPart part in _parts)
        {
            if (part.Kind == kind)
            {
                return part;
            }
        }

        return null;
    }

    private void FindDeadline()
    {
        long next = long.MaxValue;
        foreach (ICoordinationPart part in _parts)
        {
            next = Math.Min(next, part.NextDeadline?.UtcTicks ?? long.MaxValue);
        }

        if (next != _deadline)
        {
            Volatile.Write(ref _deadline, next);
            Volatile.Read(ref _listeners).ForEach(static listener => listener());
        }
    }

    private sealed class Image(long first, ImmutableArray<(byte Kind, Action<BinaryWriter> Write)> parts) : IStateImage
    {
        public ValueTask WriteAsync(Stream image, CancellationToken cancellation)
        {
            // The buffered stream is not disposed, because that would close the image.
            using var writer = new BinaryWriter(
                new BufferedStream(image, BufferBytes),
                System.Text.Encoding.UTF8,
                leaveOpen: true
            );
            writer.Write(SnapshotVersion);
            writer.Write(first);
            writer.Write((byte)parts.Length);
            foreach ((byte kind, Action<BinaryWriter> write) in parts)
            {
                cancellation.ThrowIfCancellationRequested();
                writer.Write(kind);
                write(writer);
            }

            return default;
        }

        public void Dispose() { }
    }
}
