using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>
/// Encodes typed commands for the log: JSON, followed by a marker that shows the command was validated before it was
/// proposed.
/// </summary>
/// <remarks>
/// An unreadable command without the marker is skipped by all nodes, because any writer can send invalid bytes. A
/// command with the marker was read in full by the proposing application. A node that cannot read such a command in
/// full therefore runs a different version, and must wait for an update rather than execute part of the command. The
/// marker is whitespace, which every JSON parser ignores. A node may ignore only the unknown properties that have the
/// <see cref="CommandContract.UnsetMark"/>, or that its types declare as removed.
/// </remarks>
internal sealed class CommandCodec<TCommand>
{
    // Each group has its own codec, and describing the types calls the application's constructors.
    private static readonly ConditionalWeakTable<JsonTypeInfo<TCommand>, Description> Descriptions = [];

    private readonly ShapeBuilder _shapes;
    private readonly JsonTypeInfo<TCommand> _declared;
    private readonly JsonTypeInfo<TCommand> _whole;
    private readonly LosslessJson<TCommand> _json;
    private readonly UnsetMarker _unset;

    // The types of the objects in a command, until TakeWarning has examined them.
    private JsonTypeInfo[]? _unexamined;

    // Once a command had an unset property that this release lacks, later ones probably do too. They are then stripped
    // before the first attempt, which would cost an exception.
    private volatile bool _stripsFirst;

    // Once the log is known to contain a command that has no marker and cannot be read in full, commands without the
    // marker are parsed only once, without the strict attempt.
    private volatile bool _hasReportedPartial;

    internal CommandCodec(JsonTypeInfo<TCommand> commands)
    {
        _declared = commands;
        (_whole, _shapes, Contract) = Descriptions.GetValue(commands, Describe);
        (_json, _unset) = (new LosslessJson<TCommand>(commands, _whole), new UnsetMarker(_shapes));
        _unexamined = [.. _shapes.Objects.Values];
    }

    internal CommandContract Contract { get; }

    /// <summary>
    /// Called once for the first unmarked command that cannot be read in full. Such a command doesn't halt the node,
    /// because version 0.1.0 wrote unmarked commands and executed their readable part.
    /// </summary>
    internal Action<string>? Partial { private get; init; }

    /// <summary>The suffix of a validated command.</summary>
    internal static ReadOnlySpan<byte> Mark => CommandContract.ValidatedMark;

    // A discriminator is the first property. A type without derived types ignores the discriminator as an unknown
    // member.
    private static ReadOnlySpan<byte> Discriminated => "{\"$type\":"u8;

    /// <summary>Returns a warning about the command types to the first caller, or null.</summary>
    internal string? TakeWarning() =>
        _unexamined is not null
        && Interlocked.Exchange(ref _unexamined, null) is { } types
        && string.Join(", ", types.SelectMany(DeclaredDefaults.ListOverwritten)) is { Length: > 0 } names
            ? $"Source-generated JSON ignores the initializers of these init-only properties: {names}. A command that "
                + "predates such a property gets null or zero instead. Declare the default in a constructor parameter, "
                + "or use 'set' instead of 'init'. That also changes how such stored commands are replayed."
            : null;

    /// <summary>Serializes a command.</summary>
    /// <exception cref="JsonException">The command would not survive the round trip to the state machines.</exception>
    internal byte[] Write(TCommand command)
    {
        if (command is null)
        {
            throw new CommandRefusedException("The command was not proposed, because it is null.");
        }

        try
        {
            byte[] json = _json.Write(command, "was not proposed, because it would not survive a JSON round trip");
            return _shapes.HasRemovals && Contract.FindUnreadable(json) is { } reason
                ? throw new JsonException($"The command was not proposed, because the application {reason}.")
                : AppendMark(json);
        }
        catch (JsonException exception)
        {
            throw new CommandRefusedException(exception.Message, exception.InnerException);
        }
    }

    /// <summary>Validates, on the leader, a command that another process serialized.</summary>
    /// <returns>The command with the marker appended, and with all properties whose default is unknown.</returns>
    /// <exception cref="RejectedException">
    /// The bytes are not a command, or not one that this node's application knows.
    /// </exception>
    internal ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command)
    {
        bool isMarked = command.Span.EndsWith(Mark);
        command = isMarked ? command : BlankUnsetMarks(command);
        string? reason = TryReadWhole(command.Span, out TCommand? read, out string? error)
            ? _json.FindLoss(read, read) ?? FindDiscarded(command.Span)
            : error ?? "The command type is unknown.";
        if (
            reason is null
            && !isMarked
            && _shapes.AlwaysWritten.Count > 0
            && Contract.OmitsUnknownDefault(command.Span)
        )
        {
            try
            {
                return Write(read!);
            }
            catch (CommandRefusedException refused)
            {
                reason = refused.Message;
            }
        }

        return reason is null
            ? AppendMark(command.Span)
            : throw new RejectedException(
                RejectReason.Malformed,
                $"The command was rejected, because the leader's state machine cannot deserialize it as "
                    + $"{typeof(TCommand).Name}. {reason} If a newer version of the application sent the command, "
                    + $"update the leader first."
            );
    }

    /// <summary>Deserializes a committed command.</summary>
    /// <returns>False if the command must be skipped, which all nodes do alike.</returns>
    /// <exception cref="UnknownCommandException">
    /// Only a different version of the application can read the command.
    /// </exception>
    internal bool TryReadCommitted(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out TCommand? command)
    {
        bool isMarked = bytes.EndsWith(Mark);
        if (!isMarked && _hasReportedPartial)
        {
            return TryRead(bytes, _declared, out command, out _);
        }

        if (TryReadWhole(bytes, out command, out string? reason))
        {
            return true;
        }

        if (isMarked)
        {
            throw new UnknownCommandException(typeof(TCommand), reason);
        }

        bool isRead = TryRead(bytes, _declared, out command, out _);
        _hasReportedPartial = true;
        Partial?.Invoke(
            $"The log contains a command that cannot be fully deserialized as {typeof(TCommand).Name}. The command is "
                + $"{(isRead ? "applied with the members that could be read" : "skipped")}, as are similar "
                + "commands, because "
                + $"version 0.1.0 may have written them. {reason} If {typeof(TCommand).Name} has changed since "
                + "then, stop the nodes and make the type compatible with the old commands. See 'graft help library'."
        );
        return isRead;
    }

    private static Description Describe(JsonTypeInfo<TCommand> commands)
    {
        JsonTypeInfo<TCommand> whole = StrictJson.Of(commands, refusesUnknown: true, RequiredMembers.WithoutDefault);
        var shapes = new ShapeBuilder(whole);
        if (whole != commands && shapes.AlwaysWritten.Count > 0)
        {
            whole = StrictJson.AlwaysWriting(whole, shapes.AlwaysWritten);
        }

        return new Description(whole, shapes, new CommandContract(shapes.Root));
    }

    // Only new commands are checked. A command from before the history began is read as leniently as it was then, and
    // the history covers the later ones.
    private string? FindDiscarded(ReadOnlySpan<byte> command) =>
        _shapes.IsLenient && Contract.FindUnreadable(command) is { } reason
            ? $"The application {reason}. If that member was removed, declare it with [GraftRemoved]."
            : null;

    // In JSON that no node serialized, the mark is ordinary whitespace. We substitute another control character, so
    // that a string that contains the mark stays invalid.
    private static ReadOnlyMemory<byte> BlankUnsetMarks(ReadOnlyMemory<byte> command)
    {
        if (!HasUnset(command.Span))
        {
            return command;
        }

        byte[] blanked = command.ToArray();
        for (Span<byte> rest = blanked; rest.IndexOf(CommandContract.UnsetMark) is >= 0 and int at; rest = rest[at..])
        {
            rest[at] = (byte)'\n';
        }

        return blanked;
    }

    private byte[] AppendMark(ReadOnlySpan<byte> command) =>
        command.EndsWith(Mark) ? command.ToArray() : _unset.Mark(command, Mark);

    private bool TryReadWhole(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out TCommand? command, out string? reason)
    {
        string? unreadable = null;
        bool isStripped = _shapes.HasRemovals || (_stripsFirst && HasUnset(bytes));
        bool isRead = TryRead(
            isStripped ? Contract.Strip(bytes, out unreadable) : bytes,
            _whole,
            out command,
            out reason
        );
        if (!isRead && !isStripped && HasUnset(bytes))
        {
            _stripsFirst = isRead = TryRead(Contract.Strip(bytes, out _), _whole, out command, out reason);
        }

        // The serializer would read the number of a removed enum member. Whatever else it accepts is applied.
        if (isRead && unreadable is not null && Contract.FindRemovedUse(bytes) is { } removed)
        {
            (isRead, reason) = (false, $"The application {removed}.");
        }

        return isRead && command is not null && !IsOfUnknownType(bytes);
    }

    private static bool HasUnset(ReadOnlySpan<byte> bytes) => bytes.IndexOf(CommandContract.UnsetMark) >= 0;

    // An unknown discriminator matters even if the type is configured to ignore unknown members.
    private bool IsOfUnknownType(ReadOnlySpan<byte> bytes) =>
        bytes.StartsWith(Discriminated)
        && _declared is { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null }
        && !_declared.Properties.Any(static property => property.Name == "$type" || property.IsExtensionData);

    private static bool TryRead(
        ReadOnlySpan<byte> bytes,
        JsonTypeInfo<TCommand> type,
        [NotNullWhen(true)] out TCommand? command,
        out string? reason
    )
    {
        try
        {
            reason = null;
            command = JsonSerializer.Deserialize(bytes, type);
            return command is not null;
        }
        catch (Exception exception)
            when (exception
                    is JsonException
                        or NotSupportedException
                        or FormatException
                        or InvalidOperationException
                        or ArgumentException
            )
        {
            (command, reason) = (default, exception.Message);
            return false;
        }
    }

    private sealed record Description(JsonTypeInfo<TCommand> Whole, ShapeBuilder Shapes, CommandContract Contract);
}
