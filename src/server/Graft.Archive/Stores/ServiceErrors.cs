namespace Graft.Archive;

/// <summary>Creates the errors that all storage services have in common.</summary>
internal static class ServiceErrors
{
    /// <summary>Creates the exception for an error response, which ends with the service's own explanation.</summary>
    /// <param name="error">The category.</param>
    /// <param name="advice">What failed, and the likely remedy.</param>
    /// <param name="response">The response.</param>
    /// <param name="name">The name of the requested object.</param>
    /// <param name="inner">The SDK's exception.</param>
    internal static ArchiveException Of(
        ArchiveError error,
        string advice,
        ErrorResponse response,
        string name,
        Exception inner
    ) =>
        new(error, $"{advice} {response}", inner)
        {
            Object = name,
            IsTemporaryResponse = error == ArchiveError.Slow || response.IsTemporary,
        };

    /// <summary>Creates the exception for a request that received no response.</summary>
    internal static ArchiveException Unreachable(string host, string name, Exception inner) =>
        new(ArchiveError.Away, $"{host} is unreachable. Check the network and the endpoint. {RootCause(inner)}", inner)
        {
            Object = name,
        };

    internal static string RootCause(Exception exception)
    {
        while (exception.InnerException is { } inner)
        {
            exception = inner;
        }

        return exception.Message;
    }
}
