namespace Graft;

/// <summary>A member of an object that may not survive a JSON round trip.</summary>
/// <param name="Name">The member's name in code.</param>
/// <param name="Get">Gets the member's value from an object.</param>
/// <param name="Type">The member's declared type.</param>
/// <param name="Child">The contract for losses within the member's value, or null if there can be none.</param>
internal sealed record JsonMember(string Name, Func<object, object?> Get, Type Type, JsonContract? Child)
{
    /// <summary>Whether the member is required and declared non-nullable.</summary>
    internal bool IsNeeded { get; init; }

    /// <summary>Whether the member stores a value that deserialization doesn't restore.</summary>
    internal bool IsUnread { get; init; }

    /// <summary>Whether the member is a field, which JSON omits, rather than a property.</summary>
    internal bool IsField { get; init; }

    /// <summary>
    /// Returns whether the member is serialized, given the object and the member's value. Null if the member is always
    /// serialized.
    /// </summary>
    internal Func<object, object?, bool>? IsWritten { get; init; }
}
