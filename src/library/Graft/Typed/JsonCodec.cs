using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Graft;

/// <summary>Serializes commands and results as JSON.</summary>
internal sealed class JsonCodec<TCommand, TResult>(
    JsonTypeInfo<TCommand> commands,
    JsonTypeInfo<TResult> results,
    Action<string>? warn = null
) : ITypedCodec<TCommand, TResult>
{
    private readonly CommandCodec<TCommand> _commands = new(commands) { Partial = warn };
    private readonly bool _hasIntegerResults = JsonInteger.IsPlain(results);

    public bool RequiresMarker => false;

    public CommandContract? Contract => _commands.Contract;

    public bool IsMarked(ReadOnlySpan<byte> command) => command.EndsWith(CommandCodec<TCommand>.Mark);

    public ReadOnlyMemory<byte> Unmark(ReadOnlyMemory<byte> command) =>
        IsMarked(command.Span) ? command.TrimEnd(CommandCodec<TCommand>.Mark) : command;

    public string? TakeWarning() => _commands.TakeWarning();

    public byte[] WriteCommand(TCommand command) => _commands.Write(command);

    public ReadOnlyMemory<byte> Admit(ReadOnlyMemory<byte> command) => _commands.Admit(command);

    public bool TryReadCommitted(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out TCommand? command) =>
        _commands.TryReadCommitted(bytes, out command);

    public byte[] WriteResult(TResult result) =>
        result switch
        {
            int number when _hasIntegerResults => JsonInteger.Format(number),
            long number when _hasIntegerResults => JsonInteger.Format(number),
            _ => JsonSerializer.SerializeToUtf8Bytes(result, results),
        };

    public TResult ReadResult(in WriteResult written)
    {
        if (_hasIntegerResults && JsonInteger.TryParse(written.Answer.Span, out TResult number))
        {
            return number;
        }

        if (written.Answer.Span.SequenceEqual(TypedAnswer.NotUnderstood.Span))
        {
            // The command was proposed by a version that didn't validate commands. Deserializing this marker would
            // return a result that was never computed.
            throw new JsonException(
                $"The state machine that handled entry {written.Index} does not recognize this "
                    + $"{typeof(TCommand).Name} and ignored the command. Update the application on all nodes."
            );
        }

        try
        {
            return JsonSerializer.Deserialize(written.Answer.Span, results)!;
        }
        catch (NotSupportedException exception)
        {
            throw new JsonException(
                $"The command was applied at entry {written.Index}, but its result cannot be deserialized as "
                    + $"{typeof(TResult).Name}. {exception.Message}",
                exception
            );
        }
    }
}
