using Graft.Network;

namespace Graft;

/// <summary>
/// Authorizes connections to a node and the requests that clients make. Without a guard, anyone who can reach the port
/// has full access.
/// </summary>
/// <remarks>
/// Methods are called concurrently from connection loops and must return quickly. Requests between nodes are not
/// authorized individually, so accept only real nodes as peers.
/// </remarks>
public interface INodeGuard : ILogins
{
    /// <summary>
    /// Gets the credential with which this node authenticates to other nodes, or null for none. Read on each connection
    /// attempt.
    /// </summary>
    Credential? Credential { get; }

    /// <summary>
    /// Authorizes a connection. Called when the connection is established, and again on each call to
    /// <see cref="GraftNode.JudgeAgain"/>.
    /// </summary>
    /// <param name="hello">
    /// The handshake, with the claimed identity and the result of authentication (<see cref="Hello.ProvedBy"/>).
    /// </param>
    /// <returns>Null to accept the connection; otherwise the reason for the rejection.</returns>
    HelloRefusal? Judge(Hello hello);

    /// <summary>Authorizes a client call that neither reads nor writes the state machine.</summary>
    /// <remarks>
    /// These calls include membership changes. Permit methods that you don't know only to administrators.
    /// </remarks>
    /// <param name="caller">The client's handshake.</param>
    /// <param name="method">One of the <see cref="CallMethod"/> values.</param>
    /// <exception cref="RejectedException">
    /// The call is not permitted. The message names the missing permission.
    /// </exception>
    void Admit(Hello caller, ushort method);

    /// <summary>
    /// Authorizes the download of a backup, for example by <c>graft backup</c>. Called for each chunk. The default
    /// implementation rejects every caller, because a backup reveals the whole state, regardless of
    /// <see cref="AdmitQuery"/>.
    /// </summary>
    /// <param name="caller">The caller's handshake.</param>
    /// <exception cref="RejectedException">The download is not permitted.</exception>
    void AdmitBackup(Hello caller) =>
        throw new RejectedException(
            RejectReason.Unauthorized,
            "The application does not permit downloading backups. To permit it, implement INodeGuard.AdmitBackup."
        );

    /// <summary>Authorizes a client's write.</summary>
    /// <param name="caller">The client's handshake.</param>
    /// <param name="form">The kind of write.</param>
    /// <param name="command">The command to write.</param>
    /// <returns>
    /// The bytes to append to the log instead of the command, for example with the caller's identity added for the
    /// state machine.
    /// </returns>
    /// <exception cref="RejectedException">The write is not permitted.</exception>
    ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command);

    /// <summary>Authorizes a client's query to the state machine.</summary>
    /// <param name="caller">The client's handshake.</param>
    /// <param name="query">The query.</param>
    /// <returns>The bytes to pass to the state machine instead of the query.</returns>
    /// <exception cref="RejectedException">The query is not permitted.</exception>
    ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query);

    /// <summary>
    /// Authorizes returning a write's result to a client. A reused session sequence number returns the first result,
    /// which may belong to another user.
    /// </summary>
    /// <param name="caller">The client's handshake.</param>
    /// <param name="answer">The state machine's result.</param>
    /// <returns>The result to send to the client.</returns>
    /// <exception cref="RejectedException">The result belongs to another user.</exception>
    ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer);
}
