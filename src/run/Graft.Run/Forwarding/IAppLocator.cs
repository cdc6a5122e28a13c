namespace Graft.Run;

/// <summary>Locates and connects to the application, wherever in the cluster it runs. Thread-safe.</summary>
internal interface IAppLocator
{
    /// <summary>
    /// The reason that the last attempt to reach the application failed. Empty if none has failed, or if a client has
    /// been connected since.
    /// </summary>
    string LastError { get; }

    /// <summary>Whether this machine has replicated directories. The leader may differ.</summary>
    bool HasFiles { get; }

    /// <summary>
    /// Connects to a loopback port on the machine that runs the application. Retries until connected, and so waits for
    /// an application that is starting.
    /// </summary>
    /// <param name="target">The port, and the kind of connection.</param>
    /// <param name="cancellation">Cancels the attempt.</param>
    /// <returns>The connection, which fails once the application has to move to another machine.</returns>
    /// <exception cref="OperationCanceledException">
    /// The attempt was canceled. Nothing was sent to the application.
    /// </exception>
    ValueTask<ProgramStream> ConnectAsync(AppTarget target, CancellationToken cancellation);

    /// <summary>
    /// Re-checks where the application should run, and closes connections that lead to any other machine, so that
    /// nothing more is sent over them.
    /// </summary>
    void Refresh();
}
