using System.Diagnostics.CodeAnalysis;

namespace Graft;

/// <summary>Converts the commands and results of a typed state machine to and from bytes. Thread-safe.</summary>
internal interface ITypedCodec<TCommand, TResult>
{
    /// <inheritdoc cref="IMarkingGate.RequiresMarker"/>
    bool RequiresMarker { get; }

    /// <inheritdoc cref="IContractSource.Contract"/>
    CommandContract? Contract { get; }

    /// <inheritdoc cref="IMarkingGate.IsMarked"/>
    bool IsMarked(ReadOnlySpan<byte> command);

    /// <inheritdoc cref="IMarkingGate.Unmark"/>
    ReadOnlyMemory<byte> Unmark(ReadOnlyMemory<byte> command);

    /// <inheritdoc cref="CommandCodec{TCommand}.TakeWarning"/>
    string? TakeWarning();

    /// <summary>Serializes and validates a command.</summary>
    /// <exception cref="CommandRefusedException">The command would not survive the round trip.</exception>
    byte[] WriteCommand(TCommand command);

    /// <summary>Validates a command that another process serialized, and returns the bytes for the log.</summary>
    /// <exception cref="RejectedException">The bytes are not a command that this application knows.</exception>
    ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command);

    /// <inheritdoc cref="CommandCodec{TCommand}.TryReadCommitted"/>
    bool TryReadCommitted(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out TCommand? command);

    byte[] WriteResult(TResult result);

    TResult ReadResult(in WriteResult written);
}
