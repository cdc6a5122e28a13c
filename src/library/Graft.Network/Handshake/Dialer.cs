using System.Buffers;
using System.IO.Pipelines;
using System.Security.Cryptography;

namespace Graft.Network;

/// <summary>Opens a connection and performs the dialing side of the handshake.</summary>
internal static class Dialer
{
    /// <exception cref="HelloRefusedException">
    /// The other side refused the handshake, or is not the expected node.
    /// </exception>
    /// <exception cref="IOException">
    /// The other side is unreachable, timed out, or does not speak our protocol.
    /// </exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    internal static async ValueTask<Dialed> DialAsync(
        INetwork network,
        NodeAddress address,
        Hello hello,
        Credential? credential,
        TimeSpan connectTimeout,
        TimeSpan helloTimeout,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        IConnection connection = await ConnectAsync(network, address, connectTimeout, time, cancellation);
        bool isAccepted = false;
        bool mayBeClosed = true;
        try
        {
            using CancellationTokenRegistration registration = cancellation.UnsafeRegister(
                static state => ((IConnection)state!).Abort(),
                connection
            );
            using var watch = new ConnectionWatch(time, connection, helloTimeout);
            var reader = new FrameReader(connection.Input, WireLimits.HelloBytesMax);
            hello = hello with { Login = credential?.NewLogin() };
            byte[] helloBody = await WriteHelloAsync(connection.Output, hello);
            bool hasResponse = await reader.MoveNextAsync();
            mayBeClosed = !hasResponse && !watch.HasExpired;
            byte[] expected = [];
            if (hasResponse && reader.Header.Type == FrameType.Challenge && credential is not null)
            {
                expected = await ProveAsync(connection.Output, hello, helloBody, credential, reader.Body.ToArray());
                hasResponse = await reader.MoveNextAsync();
            }

            cancellation.ThrowIfCancellationRequested();
            if (!hasResponse)
            {
                throw watch.HasExpired
                    ? new IOException(
                        $"The handshake with {address} timed out after {helloTimeout.TotalSeconds:0.###} s."
                    )
                : reader.HasReceivedTls
                    ? new TlsMismatchException(TlsMismatch.NodeRequiresTls, $"{address} requires TLS.")
                : new HandshakeClosedException(
                    $"{address} closed the connection during the handshake. {reader.Error}".TrimEnd()
                );
            }

            Welcome welcome = ReadWelcome(address, hello, reader);
            VerifyServerProof(hello, address, credential, expected, welcome);
            reader.SetLimits(int.MaxValue, budget: null);
            isAccepted = true;
            return new Dialed(connection, reader, welcome);
        }
        catch (InvalidOperationException exception)
        {
            // The connection was aborted during a write.
            cancellation.ThrowIfCancellationRequested();
            throw ConnectionLost(address, exception);
        }
        catch (IOException exception) when (exception is not HelloRefusedException)
        {
            // Unlike PolledStream, a NetworkStream reports a write to an aborted connection as an I/O error.
            cancellation.ThrowIfCancellationRequested();

            // A node may send no alert for a missing certificate. The request alone isn't enough, because a proxy may
            // treat the certificate as optional.
            if (mayBeClosed && connection is ITlsClientConnection { LacksRequestedCertificate: true })
            {
                throw new TlsMismatchException(
                    TlsMismatch.NoClientCertificate,
                    $"{address} requires a client certificate.",
                    exception
                );
            }

            // A node that rejects the certificate can close the connection before the hello has been written.
            if (mayBeClosed && exception is not (HandshakeClosedException or TlsMismatchException))
            {
                throw ConnectionLost(address, exception);
            }

            throw;
        }
        finally
        {
            if (!isAccepted)
            {
                connection.Abort();
                await connection.DisposeAsync();
            }
        }
    }

    /// <summary>Writes and flushes a single frame, such as a handshake frame.</summary>
    internal static async ValueTask<FlushResult> WriteFrameAsync(
        PipeWriter output,
        FrameType type,
        ulong id,
        ReadOnlyMemory<byte> body
    )
    {
        byte[] frame = ArrayPool<byte>.Shared.Rent(FrameHeader.Size + body.Length);
        FrameHeader.Write(frame, type, body.Length, id);
        body.CopyTo(frame.AsMemory(FrameHeader.Size));
        FrameHeader.Seal(frame.AsSpan(0, FrameHeader.Size + body.Length));
        FlushResult result = await output.WriteAsync(frame.AsMemory(0, FrameHeader.Size + body.Length));
        ArrayPool<byte>.Shared.Return(frame);
        return result;
    }

    private static async ValueTask<IConnection> ConnectAsync(
        INetwork network,
        NodeAddress address,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        using var deadline = new CancellationTokenSource(timeout, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, deadline.Token);
        try
        {
            return await network.ConnectAsync(address, either.Token);
        }
        catch (OperationCanceledException exception) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException(
                $"Connecting to {address} timed out after {timeout.TotalSeconds:0.###} s.",
                exception
            );
        }
        catch (IOException)
        {
            // Socket.ConnectAsync cancels by closing the socket, even if the connection has just been established.
            cancellation.ThrowIfCancellationRequested();
            throw;
        }
        catch (Exception exception) when (exception is not (IOException or OperationCanceledException))
        {
            throw ConnectionFaults.NotOpened(exception);
        }
    }

    // Sends our proof and returns the proof expected from an acceptor that knows the credential.
    private static async ValueTask<byte[]> ProveAsync(
        PipeWriter output,
        Hello hello,
        byte[] helloBody,
        Credential credential,
        byte[] body
    )
    {
        Challenge challenge = Challenge.TryRead(body)
            ?? throw new IOException("The server sent an authentication challenge that this version cannot parse.");
        LoginKeys keys = credential.KeysFor(challenge.Salt, challenge.Iterations);
        byte[] transcript = Challenge.Transcript(hello.Kind, helloBody, body, hello.Target);
        await WriteFrameAsync(output, FrameType.Proof, 0, keys.Prove(transcript));
        return HMACSHA256.HashData(keys.Server, transcript);
    }

    // Mutual authentication. An acceptor that admits us without knowing the secret is an impostor that could read our
    // traffic.
    private static void VerifyServerProof(
        Hello hello,
        NodeAddress address,
        Credential? credential,
        byte[] expected,
        Welcome welcome
    )
    {
        bool isProved = expected.Length > 0 && CryptographicOperations.FixedTimeEquals(expected, welcome.Proof.Span);
        bool isProofRequired = expected.Length > 0 || credential?.ExpectsProof == true || hello.Target is not null;
        if (!isProved && credential is not null && isProofRequired)
        {
            throw new HelloRefusedException(
                address,
                new HelloRefusal(
                    RefusalCode.Unauthorized,
                    0,
                    0,
                    "Mutual authentication failed: the server didn't prove that it knows the secret that this side "
                        + "authenticates with."
                )
            );
        }
    }

    private static async ValueTask<byte[]> WriteHelloAsync(PipeWriter output, Hello hello)
    {
        byte[] bytes = new byte[Preamble.Size + WireLimits.HelloBytesMax];
        Preamble.Write(bytes, hello.Kind);
        int length = HelloCodec.Write(hello, bytes.AsSpan(Preamble.Size));
        await output.WriteAsync(bytes.AsMemory(0, Preamble.Size));
        await WriteFrameAsync(output, FrameType.Hello, 0, bytes.AsMemory(Preamble.Size, length));
        return bytes[Preamble.Size..(Preamble.Size + length)];
    }

    private static HandshakeClosedException ConnectionLost(NodeAddress address, Exception cause) =>
        new($"The connection to {address} was lost during the handshake.", cause);

    private static Welcome ReadWelcome(NodeAddress address, Hello hello, FrameReader reader)
    {
        byte[] body = reader.Body.ToArray();
        if (reader.Header.Type == FrameType.Refused && HelloCodec.TryReadRefusal(body) is { } refusal)
        {
            throw new HelloRefusedException(address, refusal);
        }

        if (reader.Header.Type != FrameType.Welcome || HelloCodec.TryReadWelcome(body) is not { } welcome)
        {
            throw new IOException($"{address} sent an invalid handshake response.");
        }

        // Repeat the acceptor's checks on the dialing side, because either side may be the one that is wrong.
        HelloRefusal? localRefusal = welcome switch
        {
            _ when hello.Versions.Min > welcome.Version || welcome.Version > hello.Versions.Max => new HelloRefusal(
                RefusalCode.VersionUnknown,
                hello.Versions.Max,
                welcome.Version,
                $"The server chose protocol version {welcome.Version}, which this side did not offer."
            ),
            _ when hello.Expected is { } expected && expected != welcome.Node => new HelloRefusal(
                RefusalCode.OtherNode,
                expected.Value,
                welcome.Node.Value,
                $"Expected {expected} at this address, but found {welcome.Node}."
            ),
            _ when hello.Cluster != welcome.Cluster && hello.Cluster.Value != 0 && welcome.Cluster.Value != 0 =>
                new HelloRefusal(
                    RefusalCode.OtherCluster,
                    hello.Cluster.Value,
                    welcome.Cluster.Value,
                    $"Cluster ID mismatch: the server belongs to cluster {welcome.Cluster}, but cluster "
                        + $"{hello.Cluster} was expected."
                ),
            _ when hello.Kind == ConnectionKind.Peer => OldestRelease.Check(welcome.Node, welcome.Features),
            _ => null,
        };
        return localRefusal is null ? welcome : throw new HelloRefusedException(address, localRefusal);
    }
}
