namespace Graft.Network;

/// <summary>Knows what logins are proved with. On the accepting side.</summary>
public interface ILogins
{
    /// <summary>Whether a proof of a login is asked for. Otherwise whoever comes with it is as good as without: where nobody has to log in, say.</summary>
    bool Asks(Login login);

    /// <summary>What a login is to be proved with. For one that there isn't, something that nothing matches: nobody learns which names there are.</summary>
    /// <param name="login">Who somebody says to be.</param>
    /// <param name="remote">Where from, as <see cref="IConnection.RemoteName"/>.</param>
    /// <returns>Null to turn it away as too early.</returns>
    Verifier? Find(Login login, string remote);

    /// <summary>The same for an attempt that may have to wait first, because others before it have failed. By default it doesn't.</summary>
    /// <param name="login">Who somebody says to be.</param>
    /// <param name="remote">Where from, as <see cref="IConnection.RemoteName"/>.</param>
    /// <param name="cancellation">This side ends.</param>
    /// <returns>Null if too many others wait already; it's turned away as too early then.</returns>
    /// <exception cref="OverloadedException">Logins can't be judged yet. The caller is told to try again.</exception>
    ValueTask<Verifier?> FindAsync(Login login, string remote, CancellationToken cancellation) => ValueTask.FromResult(Find(login, remote));

    /// <summary>Told how an attempt has ended.</summary>
    void Tell(Login login, string remote, bool isProved);
}
