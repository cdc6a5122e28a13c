using System.Text;

namespace Graft;

/// <summary>The only result of a typed state machine that is not of its result type.</summary>
internal static class TypedAnswer
{
    /// <summary>
    /// The result for bytes that are not a valid command. It is a fixed text because, unlike a parser's error message,
    /// it must be the same on all nodes and versions.
    /// </summary>
    internal static readonly ReadOnlyMemory<byte> NotUnderstood = Encoding.UTF8.GetBytes(
        """{"error":"The command isn't JSON of the type that this state machine takes. Nothing was done."}"""
    );
}
