using Graft.Consensus;

namespace Graft.Network;

/// <summary>Implemented by an <see cref="ILogins"/> whose groups have names and accounts of their own.</summary>
internal interface IGroupLogins
{
    /// <summary>Resolves the group that a client has selected. Called before authentication.</summary>
    /// <returns>The group, or zero if there is none, and the store to check the client's login against.</returns>
    /// <exception cref="OverloadedException">The lookup timed out. The client is asked to retry.</exception>
    ValueTask<(GroupId Group, ILogins Logins)> SelectAsync(Hello hello, CancellationToken cancellation);
}
