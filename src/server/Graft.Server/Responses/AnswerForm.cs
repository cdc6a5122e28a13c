namespace Graft.Server;

/// <summary>The response format that a request asks for.</summary>
internal sealed record AnswerForm
{
    /// <summary>
    /// Whether to use the query format, in which a statement without rows has an empty result instead of a change
    /// count.
    /// </summary>
    internal bool IsOfQuery { get; init; }

    internal bool IsPretty { get; init; }

    internal bool IsAssociative { get; init; }

    /// <summary>Whether column names are prefixed with their table names.</summary>
    internal bool IsQualified { get; init; }

    /// <summary>
    /// Whether each statement gets a result. Otherwise each SQL text in the request gets one result: the text's first
    /// error, or else the result of its last statement.
    /// </summary>
    internal bool IsOfEachStatement { get; init; }

    internal ValueEncoding Typing { get; init; }

    /// <summary>Whether values are converted as in rqlite; see <see cref="ColumnKind"/>.</summary>
    internal bool HasRqliteTyping { get; init; }

    /// <summary>Whether a failed statement also has rqlite's <c>error_v2</c>, which some clients check alone.</summary>
    internal bool HasErrorCodes { get; init; }

    /// <summary>Returns the query parameters that select this format of results, each after an ampersand.</summary>
    internal string ToParameters() =>
        (IsAssociative ? "&associative" : "")
        + (IsQualified ? "&qualify_columns" : "")
        + (IsOfEachStatement ? "&all_results" : "")
        + (HasErrorCodes ? "&errors=v2" : "")
        + (Typing == ValueEncoding.Lossless ? "&typing=lossless" : "")
        + (HasRqliteTyping ? "&typing=rqlite" : "")
        + (Typing == ValueEncoding.BlobArray ? "&blob_array" : "");

    internal static AnswerForm Of(QueryParameters parameters, bool isOfQuery) =>
        new()
        {
            IsOfQuery = isOfQuery,
            IsPretty = parameters.Has("pretty"),
            IsAssociative = parameters.Has("associative"),
            IsQualified = parameters.Has("qualify_columns"),
            IsOfEachStatement = parameters.Has("all_results"),
            HasErrorCodes = parameters.Find("errors") == "v2",
            Typing =
                parameters.Find("typing") == "lossless" ? ValueEncoding.Lossless
                : parameters.Has("blob_array") ? ValueEncoding.BlobArray
                : ValueEncoding.Dialect,
            HasRqliteTyping = parameters.Find("typing") == "rqlite",
        };
}
