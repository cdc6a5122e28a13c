using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace Graft;

/// <summary>Serializes commands and results with the application's serializers.</summary>
/// <remarks>
/// In the log, a command has a prefix that is not JSON, and ends with the marker of a validated JSON command. A node
/// that expects JSON therefore halts at the command instead of skipping it, and a node with this codec halts at a JSON
/// command instead of misreading it. Results have no framing.
/// </remarks>
internal sealed class SerializerCodec<TCommand, TResult>(
    IGraftSerializer<TCommand> commands,
    IGraftSerializer<TResult> results
) : ITypedCodec<TCommand, TResult>
{
    private const int CachedBytesMax = 64 << 10;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? _buffer;

    public bool RequiresMarker => true;

    public CommandContract? Contract => null;

    private static ReadOnlySpan<byte> Prefix => [0x00, 0xC7, 0xF5, 0x01];

    private static ReadOnlySpan<byte> Suffix => CommandCodec<TCommand>.Mark;

    public bool IsMarked(ReadOnlySpan<byte> command) => IsFramed(command);

    // The receiving node validates the command whether or not it is framed.
    public ReadOnlyMemory<byte> Unmark(ReadOnlyMemory<byte> command) => command;

    public string? TakeWarning() => null;

    public byte[] WriteCommand(TCommand command)
    {
        if (command is null)
        {
            throw new CommandRefusedException("The command was not proposed, because it is null.");
        }

        try
        {
            // Read the command back, because a committed command that can't be read would halt every node.
            byte[] bytes = Serialize(commands, command, Prefix, Suffix);
            Deserialize(Unframe(bytes));
            return bytes;
        }
#pragma warning disable CA1031 // The application's serializer may throw anything.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            throw new CommandRefusedException(
                $"The {command.GetType().Name} command was not proposed, because {commands.GetType().Name} failed to "
                    + $"serialize or deserialize it. {exception.Message}",
                exception
            );
        }
    }

    // A remote client sends only the serializer's output. A command that a node forwards is already framed.
    public ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command)
    {
        bool isFramed = IsFramed(command.Span);
        try
        {
            Deserialize(isFramed ? Unframe(command.Span) : command.Span);
        }
#pragma warning disable CA1031 // The application's serializer may throw anything.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            throw new RejectedException(
                RejectReason.Malformed,
                $"The command was rejected, because a node cannot deserialize it as {typeof(TCommand).Name}. "
                    + $"{exception.Message} If a newer version of the application sent the command, update all nodes "
                    + "first."
            );
        }

        return isFramed ? command : (byte[])[.. Prefix, .. command.Span, .. Suffix];
    }

    public bool TryReadCommitted(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out TCommand? command)
    {
        if (!IsFramed(bytes))
        {
            throw new UnknownCommandException(
                $"The command was not written by a custom serializer, so {commands.GetType().Name} can't read it. If "
                    + "the application used JSON before, return to JSON. To change the format, back up the cluster "
                    + "and restore the backup."
            );
        }

        try
        {
            command = Deserialize(Unframe(bytes));
            return true;
        }
#pragma warning disable CA1031 // The application's serializer may throw anything.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            throw new UnknownCommandException(
                $"{commands.GetType().Name} on this node cannot deserialize the command as {typeof(TCommand).Name}, "
                    + $"although the node that proposed the command could. {exception.Message} If a newer version "
                    + "proposed the command, upgrade the application on this node, or roll forward after a rollback. "
                    + "Otherwise make the serializer read old commands again."
            );
        }
    }

    public byte[] WriteResult(TResult result) => Serialize(results, result, prefix: [], suffix: []);

    public TResult ReadResult(in WriteResult written)
    {
        try
        {
            return results.Deserialize(written.Answer.Span);
        }
#pragma warning disable CA1031 // The application's serializer may throw anything.
        catch (Exception exception)
#pragma warning restore CA1031
        {
            throw new InvalidDataException(
                $"The command was applied at entry {written.Index}, but its result cannot be deserialized as "
                    + $"{typeof(TResult).Name}. {exception.Message}",
                exception
            );
        }
    }

    private static bool IsFramed(ReadOnlySpan<byte> bytes) => bytes.StartsWith(Prefix) && bytes.EndsWith(Suffix);

    private static ReadOnlySpan<byte> Unframe(ReadOnlySpan<byte> bytes) => bytes[Prefix.Length..^Suffix.Length];

    private static byte[] Serialize<T>(
        IGraftSerializer<T> serializer,
        T value,
        ReadOnlySpan<byte> prefix,
        ReadOnlySpan<byte> suffix
    )
    {
        // Take the buffer out of the cache, so that a serializer that throws leaves no partial output behind.
        ArrayBufferWriter<byte> buffer = _buffer ?? new ArrayBufferWriter<byte>();
        _buffer = null;
        serializer.Serialize(value, buffer);
        byte[] bytes = [.. prefix, .. buffer.WrittenSpan, .. suffix];
        buffer.Clear();
        _buffer = buffer.Capacity <= CachedBytesMax ? buffer : null;
        return bytes;
    }

    [return: NotNull]
    private TCommand Deserialize(ReadOnlySpan<byte> bytes) =>
        commands.Deserialize(bytes) ?? throw new InvalidDataException("The command deserializes to null.");
}
