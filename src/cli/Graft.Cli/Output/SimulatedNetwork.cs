using Graft.Client;

namespace Graft.Cli;

/// <summary>Replaces a command's sockets, so that a test can run the command in virtual time.</summary>
/// <param name="Seams">The transport for the native protocol, and the client's clock and seed.</param>
/// <param name="CreateHttpHandler">Creates the handler for HTTP requests. The real one needs the thread pool.</param>
internal sealed record SimulatedNetwork(ClientSeams Seams, Func<HttpMessageHandler> CreateHttpHandler);
