using System.Net;
using System.Net.Http;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.RegularExpressions;

namespace Muster.FailoverClusters.PowerShell;

/// <summary>One address of the REST API: https://HOST:PORT or unix:PATH.</summary>
/// <param name="Authority">PEM. Without it and without a fingerprint, the authorities of the system are trusted.</param>
internal sealed record Endpoint(string Address, string Token = null, string Authority = null, string Fingerprint = null)
{
    private const int AnswerBytesMax = 64 * 1024 * 1024;
    private static readonly TimeSpan ConnectLimit = TimeSpan.FromSeconds(5);

    /// <summary>Ctrl-C in the cmdlet that runs on this thread.</summary>
    [ThreadStatic] public static CancellationToken Stopping;

    public bool IsLocal => Address.StartsWith("unix:");

    /// <summary>Sends one request on a connection of its own, and never repeats it.</summary>
    /// <param name="path">Below /v1, with the query string.</param>
    /// <exception cref="ClusterCmdletException">The refusal, or why there is no answer.</exception>
    public JsonNode Send(string method, string path, JsonNode body, TimeSpan limit)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, ConnectCallback = Connect, ConnectTimeout = ConnectLimit };
        if ((Authority ?? Fingerprint) != null) handler.SslOptions.RemoteCertificateValidationCallback = IsSignedByAuthority;
        using var client = new HttpClient(handler) { Timeout = limit, MaxResponseContentBufferSize = AnswerBytesMax };
        try
        {
            using var request = new HttpRequestMessage(new HttpMethod(method), $"{(IsLocal ? "http://muster" : Address.TrimEnd('/'))}/v1{path}");
            if (Token != null && !IsLocal) request.Headers.Authorization = new("Bearer", Token);
            if (body != null) request.Content = new StringContent(body.ToJsonString(), Encoding.UTF8, "application/json");
            using var response = client.SendAsync(request, Stopping).GetAwaiter().GetResult();
            var answer = JsonNode.Parse(response.Content.ReadAsStream());
            if (response.IsSuccessStatusCode) return answer;
            throw answer is JsonObject refusal && refusal["error"] is JsonObject error ? ClusterCmdletException.From(error) : Unreachable($"status {response.StatusCode}");
        }
        catch (OperationCanceledException) when (Stopping.IsCancellationRequested) { throw new PipelineStoppedException(); }
        catch (HttpRequestException error) when (error.InnerException is AuthenticationException)
        {
            throw new ClusterCmdletException("MUSTER_OTHER_CLUSTER", $"The certificate of {Address} is not signed by the cluster's authority, or is for another host. Check the address, and the authority of the connection.");
        }
        catch (OperationCanceledException) { throw Unreachable("it has not answered in time"); }
        catch (Exception error) when (error is HttpRequestException or System.Text.Json.JsonException or FormatException or NotSupportedException or InvalidOperationException)
        {
            throw Unreachable(error.GetBaseException().Message);
        }
    }

    private ClusterCmdletException Unreachable(string problem) => new("MUSTER_NOT_REACHABLE", $"Cannot reach {Address}: {problem.TrimEnd('.')}.");

    private async System.Threading.Tasks.ValueTask<Stream> Connect(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        var socket = IsLocal ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) : new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (!IsLocal)
            {
                // A wait can take hours, so its time limit does not detect a node that has lost power.
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
                socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 15);
                socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 2);
            }
            await socket.ConnectAsync(IsLocal ? new UnixDomainSocketEndPoint(Address["unix:".Length..]) : context.DnsEndPoint, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>The authority that Muster makes for a cluster signs only its nodes. With any other one, the host name must match.</summary>
    private bool IsSignedByAuthority(object sender, X509Certificate certificate, X509Chain presented, SslPolicyErrors errors)
    {
        if (certificate is not X509Certificate2 leaf) return false;
        using var chain = new X509Chain();
        var policy = chain.ChainPolicy;
        (policy.TrustMode, policy.RevocationMode, policy.DisableCertificateDownloads) = (X509ChainTrustMode.CustomRootTrust, X509RevocationMode.NoCheck, true);
        policy.ExtraStore.AddRange(presented.ChainPolicy.ExtraStore);
        if (Authority != null) policy.CustomTrustStore.ImportFromPem(Authority);
        else policy.CustomTrustStore.AddRange(policy.ExtraStore.Where(one => one.GetCertHashString(HashAlgorithmName.SHA256).Is(Fingerprint.Replace(":", ""))).ToArray());
        var trustsOnlyClusters = policy.CustomTrustStore.All(one => Regex.IsMatch(one.Subject, "^CN=Muster cluster, OU=[^,]+, O=Muster$"));
        return (trustsOnlyClusters || !errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)) && chain.Build(leaf);
    }
}
