using System.Text;

namespace Graft;

/// <summary>The only result of a typed state machine that is not of the declared result type.</summary>
internal static class TypedAnswer
{
    /// <summary>
    /// The result for bytes that are not a valid command. The text is fixed, because a result must be the same on all
    /// nodes and versions, which a parser's error message is not.
    /// </summary>
    internal static readonly ReadOnlyMemory<byte> NotUnderstood = Encoding.UTF8.GetBytes(
        """{"error":"The command isn't JSON of the type that this state machine takes. Nothing was done."}"""
    );
}
