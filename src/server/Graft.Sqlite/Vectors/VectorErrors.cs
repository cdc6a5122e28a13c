namespace Graft.Sqlite;

/// <summary>The errors of vector search, which no released rule set can produce.</summary>
/// <remarks>
/// Clients match some of libSQL's phrases: Mastra extracts both numbers from <c>dimensions are different: 2 != 3</c>.
/// So a message begins like libSQL's message for the same error.
/// </remarks>
internal static class VectorErrors
{
    internal const string NeedsEffects =
        "vector functions and indexes in writes and transactions require effects replication; switch the cluster "
        + "with 'graft configuration set replication=effects'";

    internal static SqliteException Of(string message) => new(ResultCode.Error, message);

    internal static SqliteException NotFinite(int position) =>
        Of($"vector: the element at position {position} is NaN, infinite or too large for the vector's type");

    internal static SqliteException TooManyDimensions() =>
        Of($"vector: max size exceeded: a vector can have at most {VectorBlob.DimensionsMax} dimensions");

    /// <summary>Returns the name of a type, and of the function that creates vectors of that type.</summary>
    internal static string Describe(VectorType type) =>
        $"{VectorColumn.NameOf(type)} from {VectorSearch.ConstructorOf(type)}()";
}
