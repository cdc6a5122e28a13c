namespace Graft.Network;

/// <summary>The credential store that the accepting side uses to authenticate connections.</summary>
public interface ILogins
{
    /// <summary>
    /// Returns whether to challenge a login. If not, the connection is treated as unauthenticated, as when
    /// authentication is disabled.
    /// </summary>
    bool Asks(Login login);

    /// <summary>
    /// Returns the verifier for a login. For an unknown login, returns a dummy verifier that matches nothing, to
    /// prevent user enumeration.
    /// </summary>
    /// <param name="login">The claimed identity.</param>
    /// <param name="remote">The connection's <see cref="IConnection.RemoteName"/>.</param>
    /// <returns>The verifier, or null to reject the attempt as throttled.</returns>
    Verifier? Find(Login login, string remote);

    /// <summary>
    /// Returns the verifier for a login, optionally after a delay because earlier attempts have failed. The default
    /// implementation does not delay.
    /// </summary>
    /// <param name="login">The claimed identity.</param>
    /// <param name="remote">The connection's <see cref="IConnection.RemoteName"/>.</param>
    /// <param name="cancellation">Canceled when the accepting side shuts down.</param>
    /// <returns>The verifier, or null to reject the attempt as throttled because too many others are waiting.</returns>
    /// <exception cref="OverloadedException">
    /// Authentication is not available yet. The caller is asked to retry.
    /// </exception>
    ValueTask<Verifier?> FindAsync(Login login, string remote, CancellationToken cancellation) =>
        ValueTask.FromResult(Find(login, remote));

    /// <summary>Reports the outcome of an authentication attempt.</summary>
    void Tell(Login login, string remote, bool isProved);
}
