using System.Text.Json;

namespace Graft;

/// <summary>
/// The exception that is thrown when a command would not survive a round trip through its serializer. The command was
/// not proposed and has no effect.
/// </summary>
/// <remarks>
/// The message names the member and the fix. A common cause is a command built from an incomplete request.
/// </remarks>
public sealed class CommandRefusedException : JsonException
{
    internal CommandRefusedException(string message, Exception? inner = null)
        : base(message, inner) { }
}
