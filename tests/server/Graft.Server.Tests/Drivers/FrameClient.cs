using System.Buffers.Binary;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using Graft.Sqlite;

namespace Graft.Server.Tests;

/// <summary>One connection of the driver protocol. It retries only after the action <c>NEW_KEY</c>.</summary>
internal sealed class FrameClient(SqliteServer server, bool isSocket, params (string, string)[] headers) : IDisposable
{
    private readonly HttpClient _http = new() { Timeout = Timeout.InfiniteTimeSpan };
#pragma warning disable CA2213 // The test's fixture owns the server.
    private SqliteServer _server = server;
#pragma warning restore CA2213
    private Stream? _socket;
    private ReadOnlyMemory<byte> _state;
    private ulong _number;

    internal ulong Session { get; set; }

    internal TransactionToken Transaction { get; private set; }

    /// <summary>The frames of the last response, except for its last one.</summary>
    internal List<ResponseFrame> Earlier { get; } = [];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    internal static RequestFrame Execute(string sql, params SqlValue[] values) =>
        Of(DriverOperation.Execute, sql).WithRows([values]);

    internal static RequestFrame Of(DriverOperation operation, string sql) =>
        new(operation) { Sql = Encoding.UTF8.GetBytes(sql) };

    /// <summary>Returns a frame's rows, or its action and result code.</summary>
    internal static string Show(ResponseFrame frame) =>
        frame.Failure is { } failure ? $"{frame.Action} {failure.Code}"
        : frame.Rows is { } rows
            ? string.Join(';', Enumerable.Range(0, rows.Count).Select(row => string.Join(',', rows[row].ToArray())))
        : "";

    /// <summary>Drops the socket, as a network failure would, and continues with another node.</summary>
    internal void Reconnect(SqliteServer? next = null)
    {
        _socket?.Dispose();
        (_socket, _server) = (null, next ?? _server);
    }

    /// <summary>Adds the next key, the state and the transaction to a request.</summary>
    internal RequestFrame Prepare(RequestFrame request) =>
        request with
        {
            Session = Session,
            Number = ++_number,
            State = _state,
            Transaction = Transaction,
        };

    /// <summary>Runs statements, and shows the last response.</summary>
    internal async Task<string> RunAsync(params string[] statements)
    {
        ResponseFrame? last = null;
        foreach (string sql in statements)
        {
            Assert.Null(last?.Failure);
            last = await RunAsync(Execute(sql));
        }

        return last is null ? "" : Show(last);
    }

    internal async Task<ResponseFrame> RunAsync(RequestFrame request)
    {
        ResponseFrame response = Accept(await SendAsync(Prepare(request)));
        return response.Action == DriverAction.NewKey ? Accept(await SendAsync(Prepare(request))) : response;
    }

    internal async Task<ResponseFrame> ResendAsync(RequestFrame request) =>
        Accept(await SendAsync(request with { Options = request.Options | RequestOptions.Resent }));

    /// <summary>Sends a request as it is, and ignores the state in its response.</summary>
    internal Task<ResponseFrame> SendAsync(RequestFrame request) => SendAsync(request.Encode());

    internal async Task<ResponseFrame> SendAsync(byte[] request)
    {
        Earlier.Clear();
        Stream response = await StartAsync(request);
        ResponseFrame frame;
        while ((frame = await ReadAsync(response)).Kind is ResponseKind.Rows or ResponseKind.KeepAlive)
        {
            Earlier.Add(frame);
        }

        await (isSocket ? default : response.DisposeAsync());
        return frame;
    }

    /// <summary>Sends a request, and returns the stream of its response.</summary>
    /// <exception cref="HttpRequestException">The node has sent an HTTP error.</exception>
    internal async Task<Stream> StartAsync(byte[] request)
    {
        if (!isSocket)
        {
            return await OpenAsync(request);
        }

        _socket ??= await OpenAsync(body: null);
        await _socket.WriteAsync(request, Cancellation);
        return _socket;
    }

    internal static async Task<ResponseFrame> ReadAsync(Stream response)
    {
        byte[] frame = new byte[sizeof(int)];
        await response.ReadExactlyAsync(frame, Cancellation);
        Array.Resize(ref frame, BinaryPrimitives.ReadInt32LittleEndian(frame));
        await response.ReadExactlyAsync(frame.AsMemory(sizeof(int)), Cancellation);
        return ResponseFrame.Decode(frame);
    }

    public void Dispose()
    {
        Reconnect();
        _http.Dispose();
    }

    private ResponseFrame Accept(ResponseFrame response)
    {
        Assert.Equal(response.Transaction.IsOpen, response.Status.HasFlag(ResponseStatus.InTransaction));
        (Transaction, _state) = (response.Transaction, response.State.IsEmpty ? _state : response.State);
        Session = response.Session ?? Session;
        return response;
    }

    private async Task<Stream> OpenAsync(byte[]? body)
    {
        using var request = new HttpRequestMessage(
            body is null ? HttpMethod.Get : HttpMethod.Post,
            $"http://{_server.Server.Address}{DriverPaths.Frames}"
        );
        Array.ForEach(headers, header => request.Headers.Add(header.Item1, header.Item2));
        if (body is null)
        {
            request.Headers.Connection.Add("Upgrade");
            request.Headers.Upgrade.Add(new ProductHeaderValue("graft"));
        }
        else
        {
            request.Content = new ByteArrayContent(body);
        }

        HttpResponseMessage response = await _http.SendAsync(
            request,
            HttpCompletionOption.ResponseHeadersRead,
            Cancellation
        );
        if (response.StatusCode != (body is null ? HttpStatusCode.SwitchingProtocols : HttpStatusCode.OK))
        {
            string text = await response.Content.ReadAsStringAsync(Cancellation);
            throw new HttpRequestException(text, null, response.StatusCode);
        }

        Assert.Equal(body is null ? null : DriverApi.ContentType, response.Content.Headers.ContentType?.MediaType);
        return await response.Content.ReadAsStreamAsync(Cancellation);
    }
}
