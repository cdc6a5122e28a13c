using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace Graft.Network;

internal sealed class SocketConnection : IConnection, ITlsClientConnection
{
    // Read 32 KiB per system call. The default is 4 KiB.
    private static readonly StreamPipeReaderOptions ReaderOptions = new(bufferSize: 32 << 10, minimumReadSize: 4 << 10);

    // Stands for the first byte of a connection that was closed without data.
    private const int Nothing = -1;

    private readonly Socket _socket;
    private readonly TlsOptions? _tls;
    private readonly CertificateFiles? _certificates;
    private readonly NodeAddress? _dialed;

    private readonly SocketStream? _transport;

    // Cached because a closed socket no longer reports the remote endpoint.
    private readonly EndPoint? _remote;
    private Stream? _stream;
    private PipeReader? _input;
    private PipeWriter? _output;

    /// <param name="socket">A connected socket.</param>
    /// <param name="tls">The TLS options, or null for plain TCP.</param>
    /// <param name="certificates">The certificates; required with <paramref name="tls"/>.</param>
    /// <param name="dialed">The dialed address, or null for an accepted connection.</param>
    /// <param name="transport">The socket's stream, or null to use .NET's asynchronous sockets.</param>
    internal SocketConnection(
        Socket socket,
        TlsOptions? tls,
        CertificateFiles? certificates,
        NodeAddress? dialed,
        SocketStream? transport
    )
    {
        (_socket, _tls, _certificates, _dialed, _transport) = (socket, tls, certificates, dialed, transport);
        _remote = socket.RemoteEndPoint;
    }

    public PipeReader Input => _input ?? throw new InvalidOperationException("The connection isn't open yet.");

    public PipeWriter Output => _output ?? throw new InvalidOperationException("The connection isn't open yet.");

    public string RemoteName => field ??= _remote?.ToString() ?? "";

    public IReadOnlyList<string> PeerNames { get; private set; } = [];

    public bool LacksRequestedCertificate { get; private set; }

    public async ValueTask OpenAsync(CancellationToken cancellation)
    {
        if (_stream is not null)
        {
            return;
        }

        _stream = _transport ?? (Stream)new NetworkStream(_socket, ownsSocket: true);
        bool isSecure =
            _tls is not null
            && (_dialed is not null || await PeekAsync(cancellation) is Nothing or TlsRecords.Handshake);
        if (isSecure)
        {
            _stream = await SecureAsync(_stream, _tls!, cancellation);
        }
        else if (_tls is { AllowsPlain: false })
        {
            await RejectPlaintextAsync(_stream, cancellation);
        }

        (_input, _output) = (PipeReader.Create(_stream, ReaderOptions), PipeWriter.Create(_stream));
    }

    public void Abort()
    {
        if (_transport is not null)
        {
            _transport.Abort();
        }
        else
        {
            _socket.Dispose();
        }
    }

    public async ValueTask DisposeAsync()
    {
        Abort();
        if (_stream is not null)
        {
            try
            {
                if (_input is not null && _output is not null)
                {
                    await _input.CompleteAsync();
                    await _output.CompleteAsync();
                }

                await _stream.DisposeAsync();
            }
            catch (Exception exception) when (ConnectionFaults.Is(exception))
            {
                // Shutting down TLS fails on a socket that is already closed.
            }
        }
    }

    // Waits for the first byte and returns it, leaving the byte in the socket's buffer.
    private async Task<int> PeekAsync(CancellationToken cancellation)
    {
        if (_transport is PolledStream polled)
        {
            await polled.WaitReadableAsync(cancellation);
            return polled.Peek() ?? Nothing;
        }

        byte[] first = new byte[1];
        return await _socket.ReceiveAsync(first, SocketFlags.Peek, cancellation) == 0 ? Nothing : first[0];
    }

    private async Task RejectPlaintextAsync(Stream plain, CancellationToken cancellation)
    {
        var input = PipeReader.Create(plain, new StreamPipeReaderOptions(leaveOpen: true));
        var output = PipeWriter.Create(plain, new StreamPipeWriterOptions(leaveOpen: true));
        try
        {
            await TlsRecords.RejectPlaintextAsync(input, output, cancellation);
            await output.CompleteAsync();
        }
        finally
        {
            await input.CompleteAsync();
        }

        throw new IOException($"The TLS handshake with {RemoteName} failed: the client does not use TLS.");
    }

    private (SslStreamCertificateContext? Own, X509ChainPolicy? Policy) ReadClientFiles()
    {
        try
        {
            return _certificates!.Read();
        }
        catch (IOException exception)
        {
            throw new TlsMismatchException(TlsMismatch.UnreadableFile, exception.Message, exception);
        }
    }

    // SslStream also calls this before the handshake, when the server's certificate is still unknown.
    private X509Certificate? RecordCertificateRequest(
        object sender,
        string host,
        X509CertificateCollection own,
        X509Certificate? server,
        string[] issuers
    )
    {
        LacksRequestedCertificate |= server is not null;
        return null;
    }

    private static async Task<int> OrNothingAsync(Task<int> firstByte)
    {
        try
        {
            return await firstByte;
        }
        catch (Exception exception) when (ConnectionFaults.Is(exception) || exception is OperationCanceledException)
        {
            return Nothing;
        }
    }

    private async ValueTask<Stream> SecureAsync(Stream plain, TlsOptions tls, CancellationToken cancellation)
    {
        var secure = new SslStream(plain);
        string? rejection = null;
        TlsMismatch? mismatch = null;

        // Start the peek before TLS reads, which would consume the byte.
        Task<int>? firstByte =
            _dialed is not null && _transport is null ? OrNothingAsync(PeekAsync(cancellation)) : null;
        try
        {
            if (_dialed is { } address)
            {
                (SslStreamCertificateContext? own, X509ChainPolicy? policy) = ReadClientFiles();
                string host = tls.ServerName ?? address.Host;
                await secure.AuthenticateAsClientAsync(
                    new SslClientAuthenticationOptions
                    {
                        TargetHost = host,
                        ClientCertificateContext = own,
                        LocalCertificateSelectionCallback = own is null ? RecordCertificateRequest : null,
                        CertificateChainPolicy = policy,
                        RemoteCertificateValidationCallback = CertificateCheck.ForServer(host, (found, reason) =>
                            (mismatch, rejection) = (found, reason)
                        ),
                    },
                    cancellation
                );
            }
            else
            {
                await secure.AuthenticateAsServerAsync(
                    CertificateCheck.Observe(_certificates!.ReadForServer(), reason => rejection = reason),
                    cancellation
                );
            }

            PeerNames = secure.RemoteCertificate is X509Certificate2 certificate
                ? SocketNetwork.NamesOf(certificate)
                : [];
            return secure;
        }
        catch (Exception exception)
        {
            await secure.DisposeAsync();
            int first = firstByte is not null ? await firstByte : _transport?.First ?? Nothing;

            // An embedded node of a release up to 0.5.0 that has no TLS disconnects without a response.
            bool isPlain = first == Nothing ? tls.AllowsPlain : first is not (TlsRecords.Handshake or TlsRecords.Alert);
            if (_dialed is not null && isPlain && exception is not OperationCanceledException)
            {
                throw new TlsMismatchException(TlsMismatch.NodeHasNoTls, $"{RemoteName} does not use TLS.", exception);
            }

            if (rejection is null && exception is IOException or OperationCanceledException)
            {
                throw;
            }

            // Wrap all other exceptions: the remote side controls the certificate's contents, and the exceptions that a
            // malformed certificate can cause are not documented.
            string message =
                $"The TLS handshake with {RemoteName} failed: {(rejection ?? exception.Message).TrimEnd('.')}.";
            throw mismatch is { } known
                ? new TlsMismatchException(known, message, exception)
                : new IOException(message, exception);
        }
    }
}
